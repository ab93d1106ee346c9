// `konsul migrate` from an etcd with authentication.
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { gateway, prefix } from "../../api/etcd/users.ts";
import { ETCD, startEtcd } from "../../conformance/etcd/server.ts";
import { requires } from "../../requires.ts";
import { konsul, startCommand } from "../command.ts";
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

test.if(requires(["etcd", ETCD !== null]))(
  "its users and roles are copied, and a later run keeps passwords and what was changed in Konsul",
  async () => {
    const server = await startEtcd("--bcrypt-cost=4");
    await using _ = { [Symbol.asyncDispose]: server.stop };
    const agent = await startAgent({ ...withPort(), ...ACLS });
    const [open, own] = [gateway(server.url), gateway(agent.etcd, "root")];
    for (const name of ["root", "app", "Web", "gone", "taken"]) await open.addUser(name, "pw");
    await open.done("auth/role/grant", { name: "app", perm: { key: btoa("a"), range_end: btoa("c") } });
    await open.done("auth/user/grant", { user: "Web", role: "taken" });
    await open.done("auth/enable");
    await own.done("auth/role/add", { name: "taken" });
    await own.done("auth/user/add", { name: "taken", password: "own" });
    const etcd = async (path, body) => gateway(server.url, await open.logIn("root", "pw")).done(path, body);
    const run = async (user, token, ...words) =>
      konsul(["migrate", "--from-etcd", server.url, "--from-user", user, "--token", token, ...words], {
        url: agent.url,
      });
    const migrate = async (...words) => {
      const { code, out } = await run("root:pw", "root", "--json", ...words);
      return { code, ...JSON.parse(out) };
    };
    const lines = (...patterns) => patterns.map((pattern) => expect.stringMatching(pattern));
    const grantsOf = async (role) => (await own.call("auth/role/get", { role })).perm;

    const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "list", "write", "delete"] }];
    await agent.call("PUT /acl/policies/keys", { rules }, { "x-konsul-token": "root" });
    const { secret } = (await agent.call("POST /acl/tokens", { policies: ["keys"] }, { "x-konsul-token": "root" }))
      .body;
    expect((await run("root:pw", secret)).problems).toMatch(/No keys were copied.*acl:admin.*--skip-acls/);
    expect((await run("app:pw", "root")).problems).toMatch(/No keys were copied.*role root.*--skip-acls/);
    expect((await run("app:pw", "root", "--skip-acls")).problems).toContain("permission to read all keys");
    expect((await run("root:pw", secret, "--skip-acls")).code).toBe(0);
    expect((await own.done("auth/user/list")).users).toEqual(["taken"]);

    expect(await migrate()).toMatchObject({
      code: 1,
      roles: 3,
      tokens: 4,
      failures: lines(
        /range from "a" to "c" of the role "app"/,
        /"Web" did not get the role "taken"/,
        /"taken" did not get/,
      ),
      differences: lines(/role already exists.*"taken"$/, /management token: "root"$/),
    });
    expect(await grantsOf("app")).toEqual([{ permType: "READWRITE", ...prefix("app/") }]);
    expect((await own.done("auth/user/get", { name: "root" })).roles).toEqual(["root"]);

    await own.done("auth/user/changepw", { name: "app", password: "pw" });
    const app = gateway(agent.etcd, await own.logIn("app", "pw"));
    await own.done("auth/role/revoke", { role: "Web", ...prefix("Web/") });
    await own.done("auth/role/delete", { role: "gone" });
    await own.done("auth/user/delete", { name: "gone" });
    await etcd("auth/role/revoke", { role: "app", key: btoa("a"), range_end: btoa("c") });
    await etcd("auth/role/revoke", { role: "app", ...prefix("app/") });
    await etcd("auth/role/grant", { name: "app", perm: { permType: "WRITE", key: btoa("new") } });
    await etcd("auth/user/grant", { user: "app", role: "Web" });
    expect((await migrate()).differences).toEqual(
      lines(/role was changed.*"Web"$/, /role was deleted.*"gone"$/, /"taken"$/, /user was deleted.*"gone"$/),
    );
    expect([await app.put("new"), await app.put("app/a"), await app.put("Web/a")]).toEqual([0, 7, 7]);

    await etcd("auth/user/delete", { name: "Web" });
    expect(await migrate("--overwrite")).toMatchObject({
      code: 0,
      differences: lines(
        /user already exists.*"taken"$/,
        /user was deleted in etcd, and lost its grants: "Web"$/,
        /only in Konsul/,
      ),
    });
    expect([await app.put("Web/a"), (await own.done("auth/user/get", { name: "taken" })).roles]).toEqual([
      0,
      undefined,
    ]);
    expect(await migrate()).toMatchObject({ code: 0, roles: 0, tokens: 0 });
  },
  60_000,
);

test.if(requires(["etcd", ETCD !== null]))(
  "after a run that was killed among the keys, the next one copies the passwords, and restores no grant",
  async () => {
    const server = await startEtcd("--bcrypt-cost=4");
    await using _ = { [Symbol.asyncDispose]: server.stop };
    const agent = await startAgent({ ...withPort(), ...ACLS });
    const [open, own] = [gateway(server.url), gateway(agent.etcd, "root")];
    for (const name of ["root", "app"]) await open.addUser(name, "pw");
    await open.put("app/a");
    await open.done("auth/enable");
    const words = ["migrate", "--from-etcd", server.url, "--from-user", "root:pw", "--token", "root", "--json"];
    await using proxy = Bun.serve({
      port: 0,
      hostname: "127.0.0.1",
      async fetch(request) {
        const { pathname, search } = new URL(request.url);
        const { method, headers } = request;
        const body = method === "GET" ? undefined : await request.text();
        if (body?.includes(btoa("app/a"))) child.kill("SIGKILL");
        const response = await fetch(`${agent.url}${pathname}${search}`, { method, headers, body });
        return new Response(await response.text(), response);
      },
    });
    const child = startCommand(words, { url: `http://127.0.0.1:${proxy.port}` });
    await child.exited;
    expect(child.signalCode).toBe("SIGKILL");

    await own.done("auth/user/revoke", { name: "app", role: "app" });
    expect(JSON.parse((await konsul(words, { url: agent.url })).out).passwords).toBe(2);
    expect((await own.done("auth/user/get", { name: "app" })).roles).toBeUndefined();
  },
  60_000,
);

test.if(requires(["etcd", ETCD !== null]))(
  "a user or role that is deleted in etcd loses its grants, unless they were changed here or came from another etcd",
  async () => {
    const servers = [await startEtcd("--bcrypt-cost=4"), await startEtcd("--bcrypt-cost=4")];
    await using _ = { [Symbol.asyncDispose]: async () => Promise.all(servers.map(async ({ stop }) => stop())) };
    const agent = await startAgent({ ...withPort(), ...ACLS });
    const own = gateway(agent.etcd, "root");
    const migrate = async ({ url }) =>
      konsul(["migrate", "--from-etcd", url, "--from-user", "root:pw", "--token", "root"], { url: agent.url });
    for (const [at, names] of [["left", "edited", "roleless"], ["other"]].entries()) {
      for (const name of ["root", ...names]) await gateway(servers[at].url).addUser(name, "pw");
      await gateway(servers[at].url).done("auth/enable");
      expect((await migrate(servers[at])).code).toBe(0);
    }
    await own.addUser("local", "pw");
    await own.done("auth/user/grant", { user: "local", role: "roleless" });
    await own.done("auth/user/grant", { user: "edited", role: "local" });
    const names = ["left", "edited", "roleless", "other", "local"];
    for (const name of names) await own.done("auth/user/changepw", { name, password: "pw" });
    const writers = async () => {
      const writes = async (name) => (await gateway(agent.etcd, await own.logIn(name, "pw")).put(`${name}/a`)) === 0;
      const results = await Promise.all(names.map(writes));
      return names.filter((__, at) => results[at]);
    };
    const etcd = async (path, body) =>
      gateway(servers[0].url, await gateway(servers[0].url).logIn("root", "pw")).done(path, body);
    for (const name of ["left", "edited"]) await etcd("auth/user/delete", { name });
    await etcd("auth/role/delete", { role: "roleless" });

    await etcd("auth/disable", {});
    expect([(await migrate(servers[0])).code, await writers()]).toEqual([0, names]);
    await gateway(servers[0].url).done("auth/enable");
    expect(await migrate(servers[0])).toMatchObject({ code: 0, problems: expect.stringMatching(/grants: "left"/) });
    expect(await writers()).toEqual(["edited", "other", "local"]);
    expect((await own.done("auth/role/get", { role: "roleless" })).perm).toBeUndefined();
    expect((await migrate(servers[0])).problems).not.toContain('"left"');

    await etcd("auth/user/add", { name: "left", password: "pw" });
    await etcd("auth/user/grant", { user: "left", role: "left" });
    await migrate(servers[0]);
    expect(await writers()).toContain("left");
  },
  60_000,
);
