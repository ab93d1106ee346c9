import { afterEach, expect, test } from "bun:test";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openAgent, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { tlsSettings } from "../../api/tls-settings.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { goCase } from "./go-client.ts";

afterEach(stopAgents);

test.if(requires("go"))("a listed certificate has the permissions of its token, and no other has any", async () => {
  const folder = temporaryFolder();
  const [ca, tokenFile] = [join(folder, "konsul-ca.pem"), join(folder, "app.token")];
  const settings = {
    ...(await tlsSettings(folder)),
    "tls.client_auth": "require",
    "tls.ca_file": ca,
    "etcd.port": freePorts(1)[0],
    "etcd.certificate_tokens": [`app=${tokenFile}`, `early=${join(folder, "missing")}`],
  };
  for (const name of ["app", "early", "other"])
    await konsul(["tls", "cert", "create", "--node", name], { cwd: folder });
  // A client agent forwards every call, so the identity has to survive that.
  const { leader, peers, token } = await startCluster({ "acl.enabled": true }, 1);
  const agent = await startMachine(peers, settings);
  const root = { "x-konsul-token": token };
  const rules = [{ resource: "kv", prefix: "app/", capabilities: ["write"] }];
  await leader.call("PUT /acl/policies/app", { rules }, root);
  const created = (await leader.call("POST /acl/tokens", { policies: ["app"] }, root)).body;
  writeFileSync(tokenFile, `${created.secret}\n`);
  // Without a reload, the token file takes effect at its next poll.
  await agent.reload();

  const endpoints = agent.etcd.replace("http", "https");
  const filesOf = (name: string) => ({ ca, cert: join(folder, `${name}.pem`), key: join(folder, `${name}-key.pem`) });
  const put = async (as: string, name: string, more = {}) =>
    Object.keys(await goCase("put", { endpoints, ...filesOf(as), name, ...more })).join();
  expect(await put("app", "app/1")).toBe("ok");
  expect(await put("app", "b")).toBe("etcdserver: permission denied");
  expect(await put("app", "b", { user: `any:${token}` })).toBe("ok");
  for (const name of ["other", "early"]) expect(await put(name, "app/1")).toBe("etcdserver: permission denied");
  expect(agent.log()).toContain("Cannot read the token of a client certificate");

  const tlsOf = (as: string) =>
    Object.fromEntries(Object.entries(filesOf(as)).map(([name, file]) => [name, readFileSync(file, "utf8")]));
  const body = JSON.stringify({ key: btoa("app/2") });
  const putJson = async () =>
    (await fetch(`${endpoints}/v3/kv/put`, { method: "POST", body, tls: tlsOf("app") })).status;
  expect(await putJson()).toBe(200);
  const statusOf = async (path: string, as = "app", headers = {}) =>
    (await fetch(`${endpoints}${path}`, { method: "PUT", body: "1", headers, tls: tlsOf(as) })).status;
  for (const api of ["/kv", "/v1/kv"]) {
    expect([await statusOf(`${api}/app/3`), await statusOf(`${api}/b`)]).toEqual([200, 403]);
    expect([await statusOf(`${api}/b`, "app", root), await statusOf(`${api}/app/3`, "other")]).toEqual([200, 404]);
  }
  await leader.call(`DELETE /acl/tokens/${created.accessor_id}`, undefined, root);
  await until("the deleted token is rejected", putJson, { equals: 401 });
});

test("the setting is rejected where no certificate is verified", async () => {
  const failure = await openAgent({ "etcd.port": 1, "etcd.certificate_tokens": ["a=b"] }).catch(String);
  expect(failure).toContain("tls.client_auth set to require");
});

test.if(requires("go"))("gRPC is still negotiated after the certificate was renewed", async () => {
  const folder = temporaryFolder();
  const agent = await startAgent({ ...(await tlsSettings(folder)), "etcd.port": freePorts(1)[0], log_level: "info" });
  // From another CA, so that the client accepts only the new certificate.
  const next = temporaryFolder();
  await tlsSettings(next);
  for (const name of ["n.pem", "n-key.pem"]) copyFileSync(join(next, name), join(folder, name));
  await untilLogged(agent, "New certificates are in use");
  const flags = { endpoints: agent.etcd.replace("http", "https"), ca: join(next, "konsul-ca.pem"), timeout: "30s" };
  expect(await goCase("put", flags)).toEqual({ ok: 1 });
});

test("a reload gives etcd's port a certificate of its own, and the API keeps its", async () => {
  const [folder, ofEtcd] = [temporaryFolder(), temporaryFolder()];
  const settings = { ...(await tlsSettings(folder)), "etcd.port": freePorts(1)[0] };
  const own = await tlsSettings(ofEtcd);
  const agent = await startAgent(settings);
  const isTrusted = async (port: number, by: string) => {
    const tls = { ca: readFileSync(join(by, "konsul-ca.pem"), "utf8") };
    return fetch(`https://127.0.0.1:${port}/version`, { tls, keepalive: false }).then(
      () => true,
      () => false,
    );
  };
  const trusted = async () =>
    Promise.all(
      [settings.port, settings["etcd.port"]].flatMap((port) => [folder, ofEtcd].map(async (by) => isTrusted(port, by))),
    );
  expect(await trusted()).toEqual([true, false, true, false]);
  await agent.reloadWith({ "etcd.cert_file": own["tls.cert_file"], "etcd.key_file": own["tls.key_file"] });
  await until("only etcd's port has the new certificate", trusted, { equals: [true, false, false, true] });
  const failure = await openAgent({ "etcd.port": 1, "etcd.cert_file": own["tls.cert_file"] }).catch(String);
  expect(failure).toMatch(/needs etcd.port and tls.enabled[^]*is missing/);
});
