import { join } from "node:path";
import { expect, test } from "bun:test";
import { freePorts } from "./free-ports.ts";

test("two processes get different ports, however many they take, and though nobody uses them yet", () => {
  const own = new Set(freePorts(1000));
  const script = `console.log(JSON.stringify(require("${join(import.meta.dir, "free-ports.ts")}").freePorts(1000)))`;
  const others = JSON.parse(Bun.spawnSync([process.execPath, "--eval", script]).stdout.toString());
  expect([own.size, others.length, others.filter((port) => own.has(port))]).toEqual([1000, 1000, []]);
});
