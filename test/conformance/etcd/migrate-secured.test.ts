import { afterEach, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { cleanUp, startAgent } from "../../e2e/agent-process.ts";
import { requires } from "../../requires.ts";
import { CLIENT, startEtcd } from "../kubernetes/stores.ts";
import { goCase } from "./go-client.ts";
import { ETCD } from "./server.ts";

afterEach(cleanUp);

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
