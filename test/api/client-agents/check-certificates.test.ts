// With `checks.agent_tls`, checks present the automatic certificates of a cluster from `konsul init`.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { call, stopAgents, temporaryFolder } from "../agent.ts";
import { openInitClient, settingsIn, startInitServer } from "../init-files.ts";
import { tlsSettings } from "../tls-settings.ts";

const ON = { "checks.agent_tls": true, "checks.allow": "127.0.0.0/8" };

let folder: string;
let server: Awaited<ReturnType<typeof startInitServer>>;
let service: Bun.Server;

beforeAll(async () => {
  folder = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1"], { cwd: folder });
  server = await startInitServer(folder, ON);
  const own = await tlsSettings(temporaryFolder());
  const tls = {
    cert: Bun.file(own["tls.cert_file"]),
    key: Bun.file(own["tls.key_file"]),
    ca: settingsIn(join(folder, "server.yaml"))["auto_tls.ca"],
    requestCert: true,
    rejectUnauthorized: true,
  };
  service = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response("ok") });
});

afterAll(async () => {
  await stopAgents();
  await service.stop(true);
});

/** The first result of a check at this agent. */
async function resultAt(url: string, Name: string, TLSSkipVerify = true) {
  const headers = { "x-konsul-token": server.token };
  const Check = { HTTP: service.url.href, Interval: "1s", Timeout: "60s", TLSSkipVerify };
  const register = async () => (await call(url, "PUT /v1/agent/service/register", { Name, Check }, headers)).status;
  await until("the service is registered", register, { equals: 200 });
  const read = async () => (await call(url, "GET /v1/agent/checks", undefined, headers)).body[`service:${Name}`];
  return until("the check has run", read, { is: (check) => check?.Output });
}

test("a server's checks present its certificate, and trust only its CA", async () => {
  expect(await resultAt(server.url, "at-server")).toMatchObject({ Status: "passing" });
  expect((await resultAt(server.url, "verified", false)).Output).toContain("unknown authority");
});

test("a client agent's checks present its certificate, only with the setting", async () => {
  const on = await openInitClient(folder, server.peer, { ...ON, "raft.node_name": "on" });
  const off = await openInitClient(folder, server.peer, { "raft.node_name": "off" });
  expect(await resultAt(on.url, "on")).toMatchObject({ Status: "passing" });
  expect(await resultAt(off.url, "off")).toMatchObject({ Status: "critical" });
});
