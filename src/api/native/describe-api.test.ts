import { expect, test } from "bun:test";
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
