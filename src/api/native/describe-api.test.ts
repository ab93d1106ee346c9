import { expect, test } from "bun:test";
import type { Schema } from "../../app/index.ts";
import { declaredRoutes } from "./testing/declared-routes.ts";
import { PATHS } from "./testing/paths.ts";

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly parameters: readonly { readonly name: string; readonly in: string; readonly description: string }[];
  readonly responses: object;
}

test("every operation of the document has a unique ID, a summary, described parameters and a response", () => {
  const operations = Object.entries(PATHS).flatMap(([path, methods]) =>
    Object.values(methods).map((operation: Operation) => ({ path, ...operation })),
  );
  expect(new Set(operations.map(({ operationId }) => operationId)).size).toBe(operations.length);
  for (const { path, summary, parameters, responses } of operations) {
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    expect(parameters.filter((one) => one.in === "path").map(({ name }) => name)).toEqual(inPath);
    expect([path, summary, ...parameters.map(({ description }) => description)]).not.toContain("");
    expect([path, Object.keys(responses)]).toEqual([path, expect.arrayContaining(["200"])]);
  }
});

/** The fields in a schema that have no description. */
function undescribed({ properties = {}, anyOf = [], items, additionalProperties }: Schema, at: string): string[] {
  return [
    ...Object.entries(properties).flatMap(([name, field]) => [
      ...((field.description ?? "") === "" ? [`${at}.${name}`] : []),
      ...undescribed(field, `${at}.${name}`),
    ]),
    ...[...anyOf, items, additionalProperties].flatMap((part) => (part ? undescribed(part, at) : [])),
  ];
}

test("every request and response has a schema, in which every field has a description", () => {
  for (const { method, path, body, responses } of declaredRoutes()) {
    const at = `${method} ${path}`;
    const schemas: Schema[] = [body, ...Object.values(responses)].flatMap((one) =>
      Object.values(one?.content ?? {}).map(({ schema }) => schema),
    );
    expect([at, schemas.filter(({ type, anyOf }) => type === undefined && anyOf === undefined)]).toEqual([at, []]);
    expect(schemas.flatMap((schema) => undescribed(schema, at))).toEqual([]);
  }
});
