import { afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { startAgent as startInProcess, stopAgents } from "../../api/agent.ts";
import { gateway, prefix } from "../../api/etcd/users.ts";
import { konsul } from "../../cli/command.ts";
import { cleanUp, startAgent } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { CLIENT, startEtcd } from "../kubernetes/stores.ts";
import { goCase } from "./go-client.ts";
import { ETCD } from "./server.ts";

afterEach(cleanUp);
afterEach(stopAgents);

test.if(requires("--long", "go", ["etcd", ETCD !== null]))(
  "migrate reads an etcd with users, by certificate or by password",
  async () => {
    const { folder, endpoints, urls } = await startEtcd(ETCD);
    const { url } = await startAgent(["--dev"]);
    const migrate = async (from: string, environment: object) =>
      konsul(["migrate", "--from-etcd", from, "--json", "--skip-acls"], { url, cwd: folder, environment });
    const certificate = {
      ETCDCTL_CACERT: "konsul-ca.pem",
      ETCDCTL_CERT: `${CLIENT}.pem`,
      ETCDCTL_KEY: `${CLIENT}-key.pem`,
    };
    const login = { ETCDCTL_USER: "root", ETCDCTL_PASSWORD: "password" };
    for (const [name, from, environment] of [
      ["a", endpoints[0], certificate],
      ["b", urls[0], login],
      ["c", endpoints[0], { ...certificate, ...login }],
    ]) {
      await goCase("put", { endpoints: urls[0], user: "root:password", name });
      expect(await migrate(from, environment)).toMatchObject({
        code: 0,
        out: expect.stringMatching(/"written": ?1\b/),
      });
    }
    expect((await migrate(urls[0], {})).problems).toContain("user name is empty");
    expect((await migrate(urls[0], { ...login, ETCDCTL_PASSWORD: "wrong" })).problems).toContain(
      "authentication failed",
    );
  },
);

test.if(requires("--long", ["etcd", ETCD !== null]))(
  "migrate copies users over gRPC, and their certificates work at once",
  async () => {
    const { folder, endpoints, urls } = await startEtcd(ETCD);
    const etcd = gateway(urls[0], await gateway(urls[0]).logIn("root", "password"));
    await etcd.addUser("app", "unused");
    await etcd.done("auth/role/grant", { name: "app", perm: { key: btoa("shared") } });
    await konsul(["tls", "cert", "create", "--client", "app"], { cwd: folder });
    const [port, plain, etcdPort] = freePorts(3);
    const agent = await startInProcess({
      port,
      "acl.initial_management_token": "root",
      "tls.plain_port": plain,
      "tls.cert_file": join(folder, "server.pem"),
      "tls.key_file": join(folder, "server-key.pem"),
      "etcd.port": etcdPort,
      "etcd.client_auth": "require",
      "etcd.ca_file": join(folder, "konsul-ca.pem"),
    });
    const environment = {
      ETCDCTL_CACERT: "konsul-ca.pem",
      ETCDCTL_CERT: `${CLIENT}.pem`,
      ETCDCTL_KEY: `${CLIENT}-key.pem`,
    };
    const words = ["migrate", "--from-etcd", endpoints[0], "--token", "root", "--json"];
    const { code, out } = await konsul(words, { url: agent.url, cwd: folder, environment });
    expect([code, JSON.parse(out)]).toMatchObject([0, { roles: 1, tokens: 3 }]);

    const [ca, cert, key] = ["konsul-ca", "app", "app-key"].map((name) => Bun.file(join(folder, `${name}.pem`)));
    const app = gateway(`https://127.0.0.1:${etcdPort}`, "", { ca, cert, key });
    expect([await app.put("app/a"), await app.put("shared")]).toEqual([0, 7]);
    expect((await app.done("auth/role/get", { role: "app" })).perm).toEqual([
      { permType: "READWRITE", ...prefix("app/") },
      { key: btoa("shared") },
    ]);
  },
  120_000,
);
