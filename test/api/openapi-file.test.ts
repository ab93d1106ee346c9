// The manual leaves the fields of responses to the OpenAPI document.
import { afterAll, expect, test } from "bun:test";
import { openApiDocument } from "../../scripts/openapi.ts";
import { namedSchemas } from "../../src/api/native/testing/declared-routes.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterAll(stopAgents);

test("the OpenAPI document of the packages is the one that an agent serves", async () => {
  const { body } = await (await startAgent({ "acl.enabled": true })).call("GET /swagger/json");
  expect(JSON.parse(openApiDocument(body.info.version))).toEqual(body);
});

/** The fields without a description, at any depth. A reference has that of its schema. */
function undescribed({ properties = {}, items, additionalProperties, anyOf = [] }, path: string): string[] {
  const fields = Object.entries<any>(properties).flatMap(([name, field]) => [
    ...(field.description || field.$ref ? [] : [`${path}.${name}`]),
    ...undescribed(field, `${path}.${name}`),
  ]);
  const parts = [items, additionalProperties, ...anyOf].filter((part) => part !== undefined);
  return [...fields, ...parts.flatMap((part) => undescribed(part, path))];
}

test("it describes every field of every response", () => {
  const { schemas } = JSON.parse(openApiDocument("0.0.0")).components;
  const titles = namedSchemas().map(({ title }) => title);
  expect(titles).toContain("KeyEntry");
  expect(titles.filter((title) => !schemas[title]?.description)).toEqual([]);
  expect(titles.flatMap((title) => undescribed(schemas[title], title))).toEqual([]);
});

/** The paths of the schemas that have variants beside their own fields, or a variant without a type. */
function mixedSchemas(part, path: string): string[] {
  if (typeof part !== "object" || part === null) return [];
  const variants = [part.oneOf, part.anyOf, part.allOf].flatMap((list) => list ?? []);
  const isMixed = variants.some(({ type, $ref }) => part.properties !== undefined || (type ?? $ref) === undefined);
  const inner = Object.entries(part).flatMap(([name, value]) => mixedSchemas(value, `${path} ${name}`));
  return isMixed ? [path, ...inner] : inner;
}

// From `oneOf: [{ required: […] }, …]` beside `properties`, openapi-python-client generates invalid Python.
test("every variant of a schema is a complete schema", () => {
  expect(mixedSchemas(JSON.parse(openApiDocument("0.0.0")), "")).toEqual([]);
});
