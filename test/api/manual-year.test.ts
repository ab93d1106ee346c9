// A cluster with manual certificates and a Kubernetes auth method, all of which last a year. Only the agents' time of
// day moves, so the new credentials are issued for two years.
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, spyOn, test } from "bun:test";
import { createAuthority } from "../../src/pki/index.ts";
import { konsul } from "../cli/command.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { createKey, serveLocally, signJwt, stopJwtProviders } from "../jwt-provider.ts";
import { until } from "../until.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder, useSkippingClock } from "./agent.ts";

afterEach(async () => Promise.all([stopAgents(), stopJwtProviders()]));

const DAY_MS = 86_400_000;
const KEY = createKey("ES256");

function reviewerFor(days: number) {
  const iat = Math.floor(Date.now() / 1000);
  return signJwt(KEY, { sub: "reviewer", iat, exp: iat + days * 86_400 });
}

async function expiringAt(agent, headers = {}) {
  const { items } = (await agent.call("GET /cluster/attention", undefined, headers)).body;
  return items.filter(({ kind }) => kind === "certificate_ends" || kind === "token_expiring");
}

test("all that expires is in the status 14 days before, and the warning ends with its renewal", async () => {
  const skip = useSkippingClock();
  const cwd = temporaryFolder();
  const run = async (line: string) => expect(await konsul(line.split(" "), { cwd })).toMatchObject({ code: 0 });
  const issue = async (node: string, more: string) =>
    run(`tls cert create --node ${node} --ca konsul-ca.pem --ca-key konsul-ca-key.pem ${more}`);
  const tlsOf = (name: string) => ({
    "raft.tls.enabled": true,
    "raft.tls.ca_file": join(cwd, "konsul-ca.pem"),
    "raft.tls.cert_file": join(cwd, `${name}.pem`),
    "raft.tls.key_file": join(cwd, `${name}-key.pem`),
  });
  await run("tls ca create");
  await issue("servers", "--host 127.0.0.1");
  const { nodes, followers, peers, token } = await startCluster({ ...tlsOf("servers"), "acl.enabled": true });
  const [observer] = followers;
  const admin = { "x-konsul-token": token };
  const ofAgents = `--agent --cluster ${(await observer.call("GET /cluster/status", undefined, admin)).body.cluster_id}`;
  await issue("client-agents", ofAgents);
  const machine = await startMachine(peers, {
    ...tlsOf("client-agents"),
    "raft.node_name": "app-1",
    log_level: "info",
  });

  const user = { username: "system:serviceaccount:shop:web", uid: "1" };
  const api = await serveLocally(({ method }) =>
    Response.json(
      method === "GET"
        ? { kind: "ServiceAccount", metadata: {} }
        : { kind: "TokenReview", status: { authenticated: true, user } },
    ),
  );
  const putMethod = async (days: number) => {
    const config = { host: api.url, service_account_jwt: reviewerFor(days) };
    return (await observer.call("PUT /acl/auth-methods/pods", { type: "kubernetes", config }, admin)).status;
  };
  expect(await putMethod(365)).toBe(200);
  await observer.call(
    "POST /acl/binding-rules",
    { auth_method: "pods", bind_type: "service", bind_name: "web" },
    admin,
  );
  const expectServing = async (agent) => {
    const login = { auth_method: "pods", bearer_token: signJwt(KEY, { sub: "web" }) };
    expect((await agent.call("POST /acl/login", login)).status).toBe(200);
    expect((await agent.call("PUT /kv/a", "1", admin)).status).toBe(200);
  };

  skip(350 * DAY_MS);
  await expectServing(machine);
  expect(await expiringAt(observer, admin)).toEqual([]);
  skip(DAY_MS + 60_000);
  const items = await until("all is reported", async () => expiringAt(observer, admin), {
    is: (all) => all.length === 5,
  });
  expect(items.flatMap(({ subject }) => subject.server ?? []).toSorted()).toEqual(["node-0", "node-1", "node-2"]);
  const texts = items.map(({ level, title, text }) => `${level}: ${title}. ${text}`).join("\n");
  expect(texts).toMatch(
    /^warning: 1 machine needs a new certificate\. app-1: .*client-agents of the peer port expires/m,
  );
  expect(texts).toMatch(/^warning: The Kubernetes token of an auth method expires soon\. That of pods expires/m);
  expect(machine.log()).toContain("client-agents of the peer port expires");

  await issue("servers", "--host 127.0.0.1 --days 730 --out renewed");
  await issue("client-agents", `${ofAgents} --days 730 --out renewed`);
  for (const name of ["servers", "client-agents"])
    for (const file of [`${name}.pem`, `${name}-key.pem`]) copyFileSync(join(cwd, "renewed", file), join(cwd, file));
  for (const agent of [...nodes, machine]) {
    await agent.reload();
    await expectServing(machine);
  }
  expect(await putMethod(730)).toBe(200);
  skip(20 * DAY_MS);
  await until("the warnings have ended", async () => expiringAt(observer, admin), { equals: [] });
  expect(machine.log()).toContain("Cleared: a certificate expires");
  await expectServing(await startMachine(peers, tlsOf("client-agents")));
});

test("a certificate that renews itself is reported only while its renewal fails", async () => {
  const skip = useSkippingClock();
  const [port, plain] = freePorts(2);
  const { root, key } = await createAuthority();
  const auto = { "auto_tls.ca": root.toString(), "auto_tls.ca_key": key, "auto_tls.ttl": "7d" };
  const agent = await startAgent({ ...auto, port, "tls.enabled": true, "tls.plain_port": plain });
  expect(await expiringAt(agent)).toEqual([]);
  {
    using _ = spyOn(crypto.subtle, "sign").mockRejectedValue(new Error("no entropy"));
    skip(6.9 * DAY_MS);
    const [item] = await until("it is reported", async () => expiringAt(agent), { is: (all) => all.length > 0 });
    expect(item.text).toContain("Its renewal fails");
  }
  await until("the warning has ended", async () => expiringAt(agent), { equals: [] });
});
