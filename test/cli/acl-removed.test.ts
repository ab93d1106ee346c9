// A command that replaces an ACL object prints what it removes. Each test runs the printed command in a shell.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { COMMANDS } from "../../src/cli/commands.ts";
import { COMMANDS as CONSUL_COMMANDS } from "../../src/cli/consul/run.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { createKey, signJwt } from "../jwt-provider.ts";
import { expectListed } from "../listed.ts";

const TOKEN = "a-secret-of-at-least-32-characters";
const REVIEWER = signJwt(createKey("ES256"), { sub: "reviewer" });
const AWKWARD = "it's $HOME `id` \\n é\n\u001B[31m red";
let agent, bin;

async function send(request: string, body?: unknown) {
  const response = await agent.call(request, body, { "x-konsul-token": TOKEN });
  expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
  return response.body;
}

/** Only the flag has the address, so the printed command must repeat it. */
async function shell(line: string, token = TOKEN) {
  const nowhere = "http://127.0.0.1:1";
  const env = { PATH: `${bin}:${process.env["PATH"]}`, KONSUL_HTTP_ADDR: nowhere, CONSUL_HTTP_ADDR: nowhere };
  const child = Bun.spawn(["sh", "-c", line], {
    env: { ...env, KONSUL_TOKEN: token, CONSUL_HTTP_TOKEN: token },
    stderr: "pipe",
  });
  const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  return { code: await child.exited, out, problems };
}

const restoreIn = (problems: string) => /^To restore it: (.*)$/m.exec(problems)?.[1] ?? "false";
const READ = { resource: "kv", prefix: "shop/", capabilities: ["read", "list"] };
const GRANTS = {
  description: AWKWARD,
  policies: ["one", "two"],
  service_identities: [{ name: "web", datacenters: ["dc1", "dc2"] }],
  templated_policies: [{ template: "builtin/dns" }, { template: "konsul/key-prefix", name: "shop" }],
};
const METHOD = {
  type: "kubernetes",
  description: "-cluster",
  max_token_ttl: "1h",
  config: { host: "https://127.0.0.1:1", service_account_jwt: REVIEWER, bound_audiences: ["konsul"] },
};

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true });
  await agent.call("POST /acl/bootstrap", { secret: TOKEN });
  bin = temporaryFolder();
  for (const name of ["konsul", "consul"]) symlinkSync(KONSUL, join(bin, name));
  for (const name of ["one", "two"]) await send(`PUT /acl/policies/${name}`, { rules: [READ] });
  await send("PUT /acl/roles/spare", { policies: ["one"] });
  await send("PUT /acl/auth-methods/base", METHOD);
});
afterAll(stopAgents);

const named = (list: string, body: object) => async (name: string) => {
  await send(`PUT /acl/${list}/${name}`, body);
  return [list, name];
};
const nativePolicy = named("policies", {
  rules: [
    READ,
    { resource: "kv", glob: "a b/*:'x", capabilities: ["deny"] },
    { resource: "cluster", capabilities: ["read"] },
  ],
});
const consulPolicy = async (Name: string) => {
  const Rules = '# it\'s ours\nkey_prefix "shop/" {\n\tpolicy = "write"\n}\nnode_prefix "" { policy = "read" }\n';
  await send("PUT /v1/acl/policy", { Name, Description: AWKWARD, Rules });
  return ["policies", Name];
};
const token = async () => ["tokens", (await send("POST /acl/tokens", GRANTS)).accessor_id];
const rule = async () => {
  const bound = {
    bind_type: "templated-policy",
    bind_name: "builtin/service",
    bind_variable: "${serviceaccount.name}",
  };
  const selector = 'serviceaccount.namespace == "shop"';
  return ["binding-rules", (await send("POST /acl/binding-rules", { auth_method: "base", selector, ...bound })).id];
};
const NEW_CONFIG = `echo '{"host": "https://127.0.0.1:1"}' |`;

/** The object, a command that changes it, and something that this removes. */
const CASES = [
  [nativePolicy, "konsul acl policy set NAME --rule kv:prefix:shop/:read", "--rule kv:prefix:shop/:list"],
  [consulPolicy, `echo '{"consul_rules": ""}' | konsul acl policy set NAME --file - --json`, "node_prefix"],
  [named("roles", GRANTS), "konsul acl role set NAME --policy two", "--policy one"],
  [
    named("roles", { templated_policies: [{ template: "builtin/dns", datacenters: ["dc2"] }] }),
    "konsul acl role set NAME --templated-policy builtin/dns",
    "dc2",
  ],
  [token, "konsul acl token update NAME --policy two", "--policy one"],
  [token, "konsul acl token update NAME --role spare --node-identity n --service-identity db", "web:dc1,dc2"],
  [named("auth-methods", METHOD), `${NEW_CONFIG} konsul acl auth-method set NAME --type kubernetes --config -`, "1h"],
  [rule, "konsul acl binding-rule update NAME --selector '' --bind-type service --bind-name web", "--selector"],
  [consulPolicy, `consul acl policy update -name NAME -rules 'node_prefix "" { policy = "read" }'`, "shop/"],
  [named("roles", GRANTS), "consul acl role update -name NAME -no-merge -policy-name two", "-policy-name one"],
  [token, "consul acl token update -accessor-id NAME -policy-name two -replace-templated-policy builtin/dns", "shop"],
  [named("auth-methods", METHOD), `${NEW_CONFIG} consul acl auth-method update -name NAME -no-merge -config -`, "1h"],
  [rule, "consul acl binding-rule update -id NAME -no-merge -bind-name web", "-selector"],
] as const;

test("every command that replaces an ACL object has a case", () => {
  const declared = [
    ...COMMANDS.map(({ path }) => `konsul ${path.join(" ")}`),
    ...CONSUL_COMMANDS.map(({ name }) => `consul ${name}`),
  ].filter((name) => / acl .* (set|update)$/.test(name));
  const listed = CASES.map(([, line]) => /.onsul acl \S+ \S+/.exec(line)?.[0] ?? "");
  expectListed("CASES in test/cli/acl-removed.test.ts", listed, declared);
});

test.each(CASES.map(([create, line, removed], at) => [line, create, removed, at] as const))(
  "%s prints a command that restores the object",
  async (line, create, removed, at) => {
    const [list, name] = await create(`object-${at}`);
    const read = async () => ({ ...(await send(`GET /acl/${list}/${name}`)), modify_index: 0 });
    const before = await read();
    const { code, out, problems } = await shell(`${line.replace("NAME", name)} --http-addr ${agent.url}`);
    expect([code, problems]).toEqual([0, expect.stringMatching(/^Removed from /)]);
    expect(problems.split("\n")[0]).toContain(removed);
    expect(problems.replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
    expect(problems).not.toContain(REVIEWER);
    expect(out).not.toContain("restore");
    expect(await read()).not.toEqual(before);
    expect(await shell(restoreIn(problems))).toMatchObject({ code: 0 });
    expect(await read()).toEqual(before);
  },
);

test("the command that restores a method's former host needs that host's secret, and says so", async () => {
  await send("PUT /acl/auth-methods/moved", METHOD);
  const config = JSON.stringify({ host: "https://127.0.0.1:2", service_account_jwt: REVIEWER });
  const { problems } = await shell(
    `echo '${config}' | konsul acl auth-method set moved --type kubernetes --config - --http-addr ${agent.url}`,
  );
  expect(problems).toContain("If the provider has changed, add the former one's");
  expect((await shell(restoreIn(problems))).problems).toContain("is stored for another provider");
});

test("a new object, and a change that only adds, remove nothing", async () => {
  for (const capabilities of ["read", "read,list"]) {
    const line = `konsul acl policy set growing --rule kv:prefix:a/:${capabilities} --http-addr ${agent.url}`;
    expect((await shell(line)).problems).toBe("Stored growing\n");
  }
});

test("an administrator who locks themselves out gets the command, without their token", async () => {
  await send("PUT /acl/policies/admins", { rules: [{ resource: "acl", capabilities: ["admin"] }] });
  const { secret } = await send("POST /acl/tokens", { policies: ["admins"] });
  const flags = `--http-addr ${agent.url}`;
  const { code, problems } = await shell(`konsul acl policy set admins --rule cluster:read ${flags} --token ${secret}`);
  expect([code, restoreIn(problems)]).toEqual([0, `konsul acl policy set admins --rule acl:admin ${flags}`]);
});

test("a write succeeds where the read is denied", async () => {
  using proxy = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: async (request) => {
      const { pathname } = new URL(request.url);
      const headers = request.method === "GET" ? {} : request.headers;
      const body = request.method === "GET" ? {} : { body: await request.text() };
      return fetch(`${agent.url}${pathname}`, { method: request.method, headers, ...body });
    },
  });
  const line = `konsul acl role set spare --policy two --http-addr ${proxy.url.origin}`;
  expect(await shell(line)).toEqual({ code: 0, out: "", problems: "Stored spare\n" });
});

test("a native policy that gets Consul's rules is restored under another name", async () => {
  const [, name] = await nativePolicy("converted");
  const { rules } = await send(`GET /acl/policies/${name}`);
  const { problems } = await shell(
    `consul acl policy update -name ${name} -rules 'acl = "read"' -http-addr ${agent.url}`,
  );
  expect(problems).toContain("attach converted-native in its place");
  expect((await shell(/^To restore it: (.*)$/m.exec(problems)?.[1] ?? "")).code).toBe(0);
  expect((await send("GET /acl/policies/converted-native")).rules).toEqual(rules);
});
