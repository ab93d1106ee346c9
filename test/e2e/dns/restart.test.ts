import { Resolver } from "node:dns/promises";
import { afterAll, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { cleanUp, startAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";

const OPERATIONS = Array.from({ length: 128 }, (_, at) => ({ op: "set", key: `k${at}`, value: "v" }));

afterAll(cleanUp);

test("a killed node that replays its log does not say over DNS that a service is missing", async () => {
  const [port] = freePorts(1);
  const flags = [`--data-dir=${temporaryFolder()}`, `--dns-port=${port}`];
  const agent = await startAgent(flags);
  // Replaying these takes a while, and the service comes last.
  const body = JSON.stringify({ operations: OPERATIONS });
  const headers = { "Content-Type": "application/json" };
  const transact = async () => (await fetch(`${agent.url}/kv/txn`, { method: "POST", headers, body })).status;
  for (let count = 0; count < 200; count += 50) {
    expect(new Set(await Promise.all(Array.from({ length: 50 }, transact)))).toEqual(new Set([200]));
  }
  const web = JSON.stringify({ name: "web", address: "127.0.0.7", port: 80 });
  expect((await fetch(`${agent.url}/register`, { method: "PUT", body: web })).status).toBe(200);
  await agent.end("SIGKILL");

  await startAgent(flags, {}, { isReadyAwaited: false });
  const resolver = new Resolver({ timeout: 100, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const answers = new Set<string>();
  const resolve = async () =>
    answers.add(String(await resolver.resolve4("web.service.consul").catch(({ code }) => code)));
  await until("the service resolves", resolve, { is: () => answers.has("127.0.0.7"), everyMs: 0 });
  expect([...answers]).not.toContain("ENOTFOUND");
});
