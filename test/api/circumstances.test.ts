// Each part works on a plain agent: other tests show that. Here each gets one request where the agent is set up, or was
// brought back, in another way.
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { unpackFolders } from "../released/old-folders.ts";
import { call, startAgent, startCluster, stopAgents, temporaryFolder, type TestAgent } from "./agent.ts";
import { tlsSettings } from "./tls-settings.ts";

afterAll(async () => {
  await stopAgents();
  await cleanUp();
});

const REQUESTS: readonly (readonly [request: string, body?: unknown])[] = [
  ["PUT /kv/a", "1"],
  ["GET /kv/a?consistent"],
  ["POST /kv/txn", { operations: [{ op: "set", key: "a", value: "2" }] }],
  ["PUT /v1/kv/a", "3"],
  ["GET /v1/kv/a?consistent"],
  ["PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: "NA==" } }]],
  ["POST /sessions", { ttl: "1h" }],
  ["PUT /v1/session/create"],
  ["PUT /register", { name: "web", address: "127.0.0.1", port: 80 }],
  ["PUT /services/web/maintenance?enable=true", {}],
  ["PUT /v1/agent/service/register", { Name: "db", Check: { TTL: "60s" } }],
  ["PUT /v1/agent/check/pass/service:db"],
  ["GET /v1/health/service/db?passing"],
  ["PUT /v1/event/fire/deploy"],
  ["GET /changes"],
  ["GET /cluster/status"],
  ["GET /cluster/attention"],
  ["PUT /cluster/autopilot", { min_quorum: 0 }],
  ["GET /metrics"],
  ["GET /debug"],
  ["GET /snapshot"],
  ["GET /v1/snapshot"],
  ["GET /ui/"],
  ["GET /swagger"],
];

async function restore({ url }: Pick<TestAgent, "url">, token = "") {
  const headers = { "x-konsul-token": token };
  const backup = await (await fetch(`${url}/snapshot`, { headers })).bytes();
  expect((await call(url, "PUT /snapshot", backup, headers)).status).toBe(200);
}

const CIRCUMSTANCES = {
  "after a restore, through a follower, with access control": async () => {
    const { leader, followers, token } = await startCluster({ "acl.enabled": true });
    await restore(leader, token);
    return { url: followers[0].url, token };
  },
  "on a folder of 0.1.0, as soon as the agent is ready": async () => {
    const agent = await startAgent({ data_dir: join(unpackFolders(), "one-killed") });
    return { url: agent.url };
  },
  "over HTTPS on the second port of an IPv6 address": async () => {
    const [second = 0] = freePorts(1);
    const secure = await tlsSettings(temporaryFolder());
    await startAgent({ ...secure, host: ["127.0.0.1", "::1"], "consul.port": second });
    return { url: `https://[::1]:${second}` };
  },
};

test.each(Object.entries(CIRCUMSTANCES))("every part answers %s", async (_, prepare) => {
  const { url, token = "" } = await prepare();
  const refused = [];
  for (const [request, body] of REQUESTS) {
    const { status, text } = await call(url, request, body, { "x-konsul-token": token });
    if (status !== 200) refused.push({ request, status, text });
  }
  expect(refused).toEqual([]);
});
