// oxlint-disable no-template-curly-in-string -- these are a shell's variables
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { initialTokenHashOf } from "../../src/app/index.ts";
import { loadConfig, securityFindings, SETTINGS } from "../../src/config/index.ts";
import { cleanUp, launchAgent } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { call, openAgent, startAgent, stopAgents, temporaryFolder, untilReady } from "./agent.ts";

afterEach(stopAgents);
afterEach(cleanUp);

const PLACEHOLDER = "${KONSUL_PRODUCTION_MANAGEMENT_TOKEN}";
const SECRET = "0b9c2f64-5f0e-4a55-9d3c-7f6a1c8e2b41";

const tokensFor = async (agent, token: string) => agent.call("GET /acl/tokens", undefined, { "x-konsul-token": token });

async function untilNotReady(agent, cause: string) {
  const probe = async () => JSON.stringify((await call(agent.url, "GET /health/ready")).body);
  await until("readiness names the cause", probe, { is: (body) => body.includes(cause) });
}

function fileWith(text: string) {
  const file = join(temporaryFolder(), "token");
  writeFileSync(file, `${text}\r\n`, { mode: 0o600 });
  return file;
}

test("every secret setting either rejects a placeholder or reports it, without quoting it", () => {
  // A command is run by a shell, and a backup key is checked when it is read.
  const secrets = SETTINGS.filter(({ key, isSecret }) => isSecret && !["checks.commands", "backup.key"].includes(key));
  const files = SETTINGS.filter(({ key }) => key.endsWith("token_file"));
  expect([secrets.length > 3, files.length > 2]).toEqual([true, true]);
  for (const { key, isSecret } of [...secrets, ...files]) {
    const base = { "acl.enabled": true, "raft.bootstrap": true, "raft.bind_addr": "127.0.0.1:7000" };
    const joining = key.startsWith("raft.") ? {} : { "raft.join_tokens": [crypto.randomUUID()] };
    const text = JSON.stringify({ ...base, ...joining, [key]: isSecret ? PLACEHOLDER : fileWith(PLACEHOLDER) });
    const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "settings", text } });
    const found = config.ok
      ? securityFindings(config.value, { isDev: false, configFiles: [] }).filter(
          ({ code }) => code === "placeholder_secret",
        )
      : config.error;
    expect(JSON.stringify(found)).toContain(key);
    expect(JSON.stringify(found)).not.toContain("PRODUCTION");
  }
});

test("no bootstrap token is created from a placeholder, and the corrected setting takes effect", async () => {
  const settings = { "acl.enabled": true, data_dir: temporaryFolder() };
  const agent = await openAgent({ ...settings, "acl.initial_management_token": PLACEHOLDER });
  await until("the log names the variable", () => agent.log().includes(PLACEHOLDER));
  await untilNotReady(agent, "acl.initial_management_token is a variable");
  expect((await tokensFor(agent, PLACEHOLDER)).status).toBe(401);
  expect(JSON.stringify((await agent.call("POST /acl/bootstrap")).body)).toContain("was not expanded");
  await agent.stop();

  const corrected = await startAgent({ ...settings, "acl.initial_management_token": SECRET });
  expect((await tokensFor(corrected, SECRET)).body.tokens).toHaveLength(1);
});

test("a cluster that has such a token starts, accepts it, and names the remedy", async () => {
  const settings = { "acl.enabled": true, data_dir: temporaryFolder() };
  await (
    await startAgent({ ...settings, "acl.initial_management_token_hash": initialTokenHashOf(PLACEHOLDER) })
  ).stop();
  const agent = await startAgent({ ...settings, "acl.initial_management_token": PLACEHOLDER });
  const { body } = await agent.call("GET /cluster/status", undefined, { "x-konsul-token": PLACEHOLDER });
  const message = expect.stringContaining("konsul acl token delete");
  expect(body.security).toContainEqual(expect.objectContaining({ code: "placeholder_secret", message }));
});

test("a client cannot choose a placeholder as the bootstrap token", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  expect((await agent.call("POST /acl/bootstrap", { secret: PLACEHOLDER })).status).toBe(400);
  expect((await agent.call("PUT /v1/acl/bootstrap", { BootstrapSecret: PLACEHOLDER })).status).toBe(400);
  expect((await agent.call("POST /acl/bootstrap", { secret: SECRET })).status).toBe(200);
});

test("a join token that is a placeholder creates no cluster, but an existing one starts and admits servers", async () => {
  const [first, second] = freePorts(2).map((port) => `127.0.0.1:${port}`);
  const common = { "dns.port": 0, "raft.join_tokens": [PLACEHOLDER] };
  const settings = { ...common, "raft.bind_addr": first, "raft.bootstrap": true, data_dir: temporaryFolder() };
  await (await startAgent({ ...settings, "raft.join_tokens": [SECRET] })).stop();

  const existing = await startAgent(settings);
  expect((await existing.call("GET /security")).body.findings.map(({ code }) => code)).toContain("placeholder_secret");
  const joining = { "raft.bind_addr": second, "raft.join_addresses": [first], "raft.bootstrap_expect": 2 };
  await untilReady(await openAgent({ ...common, ...joining }));
});

test.each(["--bootstrap", "--bootstrap-expect=1"])(
  "with %s and such a join token, a new server waits and says why",
  async (creating) => {
    const [port, peer] = freePorts(2);
    const flags = [`--port=${port}`, "--dns-port=0", `--raft-bind-addr=127.0.0.1:${peer}`];
    const agent = launchAgent([...flags, `--data-dir=${temporaryFolder()}`, creating, "--join-token", PLACEHOLDER]);
    await until("it only waits for an invitation", () => agent.log().includes("Waiting for an invitation"));
    await untilNotReady({ url: `http://127.0.0.1:${port}` }, "raft.join_tokens has a variable");
  },
);
