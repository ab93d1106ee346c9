// `konsul migrate` from an etcd with authentication.
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { ETCD, startEtcd } from "../../conformance/etcd/server.ts";
import { requires } from "../../requires.ts";
import { konsul } from "../command.ts";
import { clientOf, withPort } from "./etcd.ts";

afterAll(stopAgents);

const ACLS = { "acl.enabled": true, "acl.initial_management_token": "root" };

test.if(requires(["etcd", ETCD !== null]))(
  "its keys are copied only where they need a token, or with --skip-acls",
  async () => {
    const server = await startEtcd();
    await using _ = { [Symbol.asyncDispose]: server.stop };
    const etcd = clientOf(server.url);
    await etcd.put("secret", "1");
    await etcd.call("auth/user/add", { name: "root", password: "pw" });
    await etcd.call("auth/role/add", { name: "root" });
    await etcd.call("auth/user/grant", { user: "root", role: "root" });
    const migrate = async (settings, ...words) => {
      const agent = await startAgent({ ...withPort(), ...settings });
      const { code, problems } = await konsul(["migrate", "--from-etcd", server.url, "--token", "root", ...words], {
        url: agent.url,
      });
      const { body } = await agent.call("GET /v1/kv/?keys", undefined, { "x-consul-token": "root" });
      return { code, problems, keys: Array.isArray(body) ? body : [] };
    };
    const copied = { code: 0, keys: expect.arrayContaining(["secret"]) };
    const refused = (reason) => ({ code: 1, problems: expect.stringContaining(reason), keys: [] });
    expect(await migrate({})).toMatchObject(copied);

    await etcd.call("auth/enable", {});
    const user = ["--from-user", "root:pw"];
    expect(await migrate({}, ...user)).toEqual(refused("ACLs are disabled in Konsul"));
    // A client certificate logs in without a user.
    expect(await migrate({})).toEqual(refused("ACLs are disabled in Konsul"));
    expect(await migrate({ ...ACLS, "acl.default_policy": "allow" }, ...user)).toEqual(
      refused("Set acl.default_policy"),
    );
    expect(await migrate({}, ...user, "--skip-acls")).toMatchObject(copied);
    expect(await migrate(ACLS, ...user)).toMatchObject(copied);
  },
  60_000,
);
