import { expect, test } from "bun:test";
import { UsageError } from "../errors.ts";
import { keepReported } from "./report.ts";

/** The writes for a watch that shows one of these failures at each look, at an agent without its instance. */
async function writesFor(failures: (string | undefined)[], isCurrent = true) {
  const writes = [];
  const attempt = async (method: string, path: string, body?: { status?: string }) => {
    if (method === "PUT") writes.push(body?.status ?? path);
    return { status: method === "PUT" ? 200 : 404 };
  };
  const look = () => {
    if (failures.length === 0) throw new UsageError("ends the reports");
    return { failure: failures.shift(), isStarting: false };
  };
  await keepReported({ attempt, tokenChangeCount: 0 }, "name", { isCurrent, end: () => undefined }, look);
  return writes;
}

test.concurrent("a failure that is gone at the next look is not reported", async () => {
  expect(await writesFor(["a", undefined])).toEqual(["/register", "passing"]);
});

test.concurrent("a failure that lasts is reported once", async () => {
  expect(await writesFor(["a", "a", "a"])).toEqual(["/register", "critical"]);
});

test.concurrent("a watch that never gets its data registers its instance, and lets it expire", async () => {
  expect(await writesFor([undefined], false)).toEqual(["/register"]);
});
