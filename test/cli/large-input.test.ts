// An input without an end must be rejected at its limit, before any request.
import { expect, test } from "bun:test";
import { konsul } from "./command.ts";

test.each([
  ["konsul", "kv put a @/dev/zero"],
  ["konsul", "kv txn /dev/zero"],
  ["konsul", "config validate /dev/zero"],
  ["konsul", "acl policy set a --file /dev/zero"],
  ["consul", "kv put a @/dev/zero"],
  ["consul", "services register /dev/zero"],
])("%s %s names the limit", async (argv0, line) => {
  const { code, problems } = await konsul(line.split(" "), { argv0, url: "http://127.0.0.1:1" });
  expect(problems).toContain("more than 16 MiB");
  expect(code).not.toBe(0);
});

test("the limit applies to a pipe", async () => {
  const input = new Uint8Array(16 * 1024 * 1024 + 1);
  const { problems } = await konsul(["kv", "put", "a", "-"], { input, url: "http://127.0.0.1:1" });
  expect(problems).toContain("standard input: it has more than 16 MiB");
});
