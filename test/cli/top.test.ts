import { afterEach, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

afterEach(stopAgents);

test("top prints once in a pipe, and a prefix stays text", async () => {
  const { url, call } = (await startCluster({ "etcd.port": 0 }, 1)).leader;
  // Only etcd's API accepts control characters in a key.
  expect((await call("POST /v3/kv/put", { key: btoa("a\u001B[2J/b"), value: btoa("1234") })).status).toBe(200);
  expect((await konsul(["top"], { url })).out).toMatch(/^State: 0 % of .*\n\nAPPLICATION .*\n[^]*127\.0\.0\.1/);
  const { out } = await konsul(["top", "--keys"], { url });
  expect(out).toMatch(/\[2J\/ +11 bytes +100 % +1\n/);
  expect(out).not.toContain("\u001B");
  expect((await konsul(["top", "--sort", "size"], { url })).problems).toContain("--sort must be one of");
});

test("session delete - deletes the listed sessions, and none if a line is no ID", async () => {
  const { url, call } = await startAgent();
  const create = async () => (await call("POST /sessions", { ttl: "1h" })).body.id;
  const [first, second, kept] = [await create(), await create(), await create()];
  const remove = async (input) => konsul(["session", "delete", "-", "--json"], { url, input });
  expect((await remove(`${kept}\nID NAME\n`)).problems).toContain("nothing was deleted");
  const { out } = await remove(`${first}\r\n\n${second}\n${crypto.randomUUID()}\n`);
  expect(JSON.parse(out)).toEqual({ deleted: 2, not_found: 1 });
  expect((await call("GET /sessions")).body.sessions.map(({ id }) => id)).toEqual([kept]);
});
