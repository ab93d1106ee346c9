// `konsul migrate` from a source that only client certificates protect.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startAgent, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { tlsSettings } from "../../api/tls-settings.ts";
import { ETCD, startEtcdWith } from "../../conformance/etcd/server.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { konsul } from "../command.ts";
import { withPort } from "./etcd.ts";

const CONSUL = join(import.meta.dir, "../../../.cache/consul/bin/consul");
const folder = temporaryFolder();
const [ca, cert, key] = ["konsul-ca.pem", "n.pem", "n-key.pem"].map((name) => join(folder, name));
const ACLS = { "acl.enabled": true, "acl.initial_management_token": "root" };
const environment = {
  ETCDCTL_CACERT: ca,
  ETCDCTL_CERT: cert,
  ETCDCTL_KEY: key,
  CONSUL_CACERT: ca,
  CONSUL_CLIENT_CERT: cert,
  CONSUL_CLIENT_KEY: key,
};
let https;

beforeAll(async () => {
  https = await tlsSettings(folder);
});
afterAll(stopAgents);

/** Each starts a source with the key `secret`, and returns the flag that names it. */
const SOURCES = {
  etcd: async (isDemanded: boolean) => {
    const [secure] = freePorts(1);
    const demand = isDemanded ? ["--client-cert-auth", `--trusted-ca-file=${ca}`] : [];
    const { url, stop } = await startEtcdWith(
      `https://127.0.0.1:${secure}`,
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      ...demand,
    );
    await fetch(`${url}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa("secret") }) });
    return { flag: `--from-etcd=127.0.0.1:${secure}`, [Symbol.asyncDispose]: stop };
  },
  Consul: async (isDemanded: boolean) => {
    const [http, secure, server, lan] = freePorts(4);
    const ports = { http, https: secure, server, serf_lan: lan, serf_wan: -1, dns: -1, grpc: -1 };
    const files = { ca_file: ca, cert_file: cert, key_file: key, verify_incoming_https: isDemanded };
    writeFileSync(join(folder, "consul.json"), JSON.stringify({ ports, ...files, disable_update_check: true }));
    const child = Bun.spawn([CONSUL, "agent", "-dev", `-config-file=${folder}/consul.json`], { stdout: "ignore" });
    const put = async () => fetch(`http://127.0.0.1:${http}/v1/kv/secret`, { method: "PUT" }).catch(() => undefined);
    await until("Consul stores the key", async () => (await put())?.ok);
    return { flag: `--from=127.0.0.1:${secure}`, [Symbol.asyncDispose]: async () => child.kill("SIGKILL") };
  },
};

for (const [name, startSource] of Object.entries(SOURCES))
  test.if(requires([name, name === "etcd" ? ETCD !== null : existsSync(CONSUL)]))(
    `the keys of ${name} are copied only where they need a token or a certificate too`,
    async () => {
      const migrate = async ({ flag }, settings, ...words) => {
        const agent = await startAgent({ ...withPort(), ...settings });
        const { code, problems } = await konsul(["migrate", flag, "--token=root", ...words], {
          url: agent.url,
          environment,
        });
        const { status } = await agent.call("GET /kv/secret", undefined, { "x-konsul-token": "root" });
        return { code, problems, status };
      };
      const copied = { code: 0, status: 200 };
      const refused = { code: 1, status: 404, problems: expect.stringContaining("demands a client certificate") };
      await using source = await startSource(true);
      expect(await migrate(source, {})).toEqual(refused);
      expect(await migrate(source, { ...ACLS, "acl.default_policy": "allow" })).toEqual(refused);
      expect(await migrate(source, {}, "--skip-acls")).toMatchObject(copied);
      const { problems, ...secured } = await migrate(source, ACLS);
      expect([secured, problems.includes("for each common name")]).toEqual([copied, name === "etcd"]);
      for (const [clientAuth, expected] of Object.entries({ off: refused, require: copied })) {
        const [port, plain] = freePorts(2);
        const settings = { ...https, port, "tls.plain_port": plain, "tls.ca_file": ca, "tls.client_auth": clientAuth };
        const flags = [
          `--http-addr=127.0.0.1:${port}`,
          `--ca-cert=${ca}`,
          `--client-cert=${cert}`,
          `--client-key=${key}`,
        ];
        expect(await migrate(source, settings, ...flags)).toMatchObject(expected);
      }
      await using open = await startSource(false);
      expect(await migrate(open, {})).toMatchObject(copied);
    },
  );
