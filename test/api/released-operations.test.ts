// Generators name a client's classes and methods by the first tag and the ID of each operation.
import { afterEach, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

test("every operation of 0.7.0 keeps its ID and its first tag in the OpenAPI document", async () => {
  const released = readFileSync(join(import.meta.dir, "released-operations.tsv"), "utf8")
    .trim()
    .split("\n");
  const { paths } = await (await fetch(`${(await startAgent()).url}/swagger/json`)).json();
  const present = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(
      ([method, { operationId, tags }]) => `${method.toUpperCase()} ${path}\t${operationId}\t${tags[0]}`,
    ),
  );
  expect(released.length).toBeGreaterThan(200);
  expect(released.filter((line) => !present.includes(line))).toEqual([]);
});
