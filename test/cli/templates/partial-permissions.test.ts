import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startCluster, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { konsul } from "../command.ts";

const { leader, token } = await startCluster({ "acl.enabled": true }, 1);
afterAll(stopAgents);
const put = async (path, body) => (await leader.call(`PUT /v1/${path}`, body, { "x-konsul-token": token })).body;
for (const at of [1, 2, 3])
  await put("catalog/register", {
    Node: `n${at}`,
    Address: `10.0.0.${at}`,
    Service: { Service: "web", Tags: ["Blue"] },
  });

async function rendered(Rules, name, field) {
  return renderedText(Rules, `{{ range service "${name}" }}{{ .${field} }} {{ end }}`);
}

async function renderedText(Rules, text, flags = ["--once"]) {
  const { ID } = await put("acl/policy", { Name: crypto.randomUUID(), Rules });
  const { SecretID } = await put("acl/token", { Policies: [{ ID }] });
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "in"), text);
  const { code } = await konsul(["watch", ...flags, "--template", "in:out", "--token", SecretID], {
    url: leader.url,
    cwd,
  });
  return existsSync(join(cwd, "out")) ? readFileSync(join(cwd, "out"), "utf8") : code;
}

const SERVICES = 'service_prefix "" { policy = "read" }';
const ONE_NODE = `${SERVICES} node "n1" { policy = "read" }`;

test.each(["web", "WEB", "blue.web"])("a token that reads one node of three gets all instances of %s", async (name) => {
  expect(await rendered(ONE_NODE, name, "Address")).toBe("10.0.0.1 10.0.0.2 10.0.0.3 ");
});

test("the nodes' names need the permission for all of them, and a denied service fails", async () => {
  expect(await rendered(ONE_NODE, "web", "Node")).toBe(1);
  expect(await rendered(`${SERVICES} node_prefix "" { policy = "read" }`, "web", "Node")).toBe("n1 n2 n3 ");
  expect(await rendered('node_prefix "" { policy = "read" }', "web", "Address")).toBe(1);
});

test.each(["tree", "ls"])("%s needs no slash for the keys below a permitted prefix", async (name) => {
  for (const key of ["shop/a", "shopping"]) await put(`kv/${key}`, "1");
  const keysOf = async (permitted, prefix) =>
    renderedText(
      `key_prefix "${permitted}" { policy = "list" }`,
      `{{ range ${name} "${prefix}" }}{{ .Path }} {{ end }}`,
    );
  expect(await keysOf("shop/", "shop")).toBe("shop/a ");
  expect(await keysOf("", "shop")).toBe("shop/a shopping ");
  expect(await keysOf("shop/", "pay")).toBe(1);
});

test.each(['{{ key "a" }}', '{{ tree "a" }}', "{{ nodes }}", '{{ node "n1" }}', '{{ service "web" }}'])(
  "a denial of %s ends a running watch",
  async (text) => {
    expect(await renderedText('key "other" { policy = "read" }', text, [])).toBe(1);
  },
);
