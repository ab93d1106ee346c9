import type { Schema } from "../../src/app/index.ts";
import { declaredRoutes, namedSchemas } from "../../src/api/native/testing/declared-routes.ts";

const HEAD = `// The responses of Konsul's HTTP API. Generated from src/api/native/schemas by \`bun scripts/docs.ts\`: do not edit.
// oxlint-disable max-lines, typescript/array-type`;

/** The response schemas as TypeScript types without imports. */
export function apiTypes(): string {
  return `${[HEAD, ...namedSchemas().map(declarationOf), responseTable()].join("\n\n")}\n`;
}

function responseTable(): string {
  const rows = declaredRoutes().flatMap(({ method, path, responses }) => {
    const types = Object.entries(responses).flatMap(([status, { content }]) => {
      const schema = status.startsWith("2") ? content["application/json"]?.schema : undefined;
      return schema === undefined ? [] : [typeOf(schema, "  ")];
    });
    return types.length === 0 ? [] : [`  readonly "${method} ${path}": ${[...new Set(types)].join(" | ")};\n`];
  });
  return `/** The JSON body of each route's success. */\nexport interface Responses {\n${rows.join("")}}`;
}

function declarationOf({ title = "", ...schema }: Schema): string {
  const type = typeOf(schema, "");
  const declaration = schema.properties === undefined ? `type ${title} = ${type};` : `interface ${title} ${type}`;
  return `${commentOf(schema, "")}export ${declaration}`;
}

function commentOf({ description = "" }: Schema, indent: string): string {
  return `${indent}/** ${description.charAt(0).toUpperCase()}${description.slice(1)}. */\n`;
}

function typeOf(schema: Schema, indent: string): string {
  const type = schema.title ?? shapeOf(schema, indent);
  return schema.nullable === true && schema.enum === undefined ? `${type} | null` : type;
}

function shapeOf(schema: Schema, indent: string): string {
  const { type = "unknown", anyOf, items, additionalProperties: values, properties, required = [] } = schema;
  if (schema.enum !== undefined) return schema.enum.map((value) => JSON.stringify(value)).join(" | ");
  if (anyOf !== undefined) return anyOf.map((variant) => typeOf(variant, indent)).join(" | ");
  if (items !== undefined) return `ReadonlyArray<${typeOf(items, indent)}>`;
  if (typeof values === "object") return `Readonly<Record<string, ${typeOf(values, indent)}>>`;
  if (properties === undefined) return type === "integer" ? "number" : type;
  const inner = `${indent}  `;
  const fields = Object.entries(properties).map(([name, field]) => {
    const mark = required.includes(name) ? "" : "?";
    return `${commentOf(field, inner)}${inner}readonly ${name}${mark}: ${typeOf(field, inner)};\n`;
  });
  return `{\n${fields.join("")}${indent}}`;
}
