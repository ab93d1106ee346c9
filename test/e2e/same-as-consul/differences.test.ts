import { join } from "node:path";
import { expect, test } from "bun:test";
import { CHECK_DIFFERENCES, DNS_DIFFERENCES } from "./differences.ts";

test("the manual lists exactly the differences that the comparisons with Consul allow", async () => {
  const page = await Bun.file(join(import.meta.dir, "../../../docs/reference/consul-compatibility.md")).text();
  const [, section] = /^### Checks and DNS\n([^]+?)^#/m.exec(page);
  expect(section.match(/(?<=^- ).*/gm)).toEqual(Object.keys({ ...CHECK_DIFFERENCES, ...DNS_DIFFERENCES }));
});
