import { afterAll, expect, test } from "bun:test";
import { cleanUp, konsul, startAgent, temporaryFolder } from "../e2e/agent-process.ts";

afterAll(cleanUp);

test("the executable keeps an acknowledged write over SIGKILL and a restart", async () => {
  const flags = ["--data-dir", temporaryFolder()];
  const first = await startAgent(flags);
  expect(await konsul(["kv", "put", "greeting", "hello"], { url: first.url })).toMatchObject({ code: 0 });
  await first.end("SIGKILL");

  const second = await startAgent(flags);
  expect(await konsul(["kv", "get", "greeting"], { url: second.url })).toMatchObject({ code: 0, out: "hello" });
  expect(await second.end("SIGTERM")).toBe(0);
});
