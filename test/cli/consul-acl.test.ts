// `consul acl role`, `auth-method`, `binding-rule` and `templated-policy`: what they print, and what an update keeps.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runConsul } from "../../src/cli/consul/run.ts";
import { startAgent, stopAgents } from "../api/agent.ts";
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";
import { captured } from "./in-process.ts";

let connection: string[];

const CONFIG = {
  JWTValidationPubKeys: [pemOf(createKey())],
  BoundAudiences: ["konsul"],
  ClaimMappings: { app: "app" },
};
const MANAGEMENT = "00000000-0000-0000-0000-000000000001 - global-management";

beforeAll(async () => {
  const { url, call } = await startAgent({ "acl.enabled": true });
  connection = [`-http-addr=${url}`, `-token=${(await call("POST /acl/bootstrap")).body.secret}`];
});

afterAll(stopAgents);

const acl = async (line, ...more) =>
  captured(async () => runConsul(["acl", ...line.split(" "), ...more, ...connection]));

async function printed(line, ...more) {
  const [code, out, problems] = await acl(line, ...more);
  // What an update removes is the subject of acl-removed.test.ts.
  const isReport = line.includes(" update ") && problems.startsWith("Removed from ");
  expect([line, code, isReport ? "" : problems]).toEqual([line, 0, ""]);
  return out;
}

const json = async (line, ...more) => JSON.parse(await printed(line, ...more, "-format=json"));

test("a role is printed as by Consul, and an update adds to it unless -no-merge is given", async () => {
  const { ID } = await json("role create -name=web -description=d -service-identity=web:dc1");
  const update = `role update -id=${ID.slice(0, 8)}`;
  const text = await printed(
    `${update} -policy-name=global-management -append-templated-policy=builtin/node -var=name:n`,
  );
  const lines = [
    "Description:  d",
    "Policies:",
    `   ${MANAGEMENT}`,
    "Service Identities:",
    "   web (Datacenters: dc1)",
    "Templated Policies:",
    "   builtin/node",
    "      Name: n",
    "      Datacenters: all",
  ];
  expect(text).toBe([`ID:           ${ID}`, "Name:         web", ...lines, ""].join("\n"));
  expect(await printed("role list")).toBe(
    `web:\n${[`ID:           ${ID}`, ...lines].map((line) => `   ${line}\n`).join("")}`,
  );
  const replaced = await json(`${update} -no-merge -node-identity=n:dc1`);
  expect(replaced).toMatchObject({ Name: "web", Description: "", NodeIdentities: [{ NodeName: "n" }] });
  expect(Object.keys(replaced).filter((name) => /Policies|Service/.test(name))).toEqual([]);
});

test("the roles of a token are replaced, or added to", async () => {
  const ids = {};
  for (const name of ["a", "b"]) ids[name] = (await json(`role create -name=${name} -service-identity=${name}`)).ID;
  const { AccessorID } = await json("token create -role-name=a");
  const rolesAfter = async (flags) =>
    (await json(`token update -accessor-id=${AccessorID} ${flags}`)).Roles.map(({ Name }) => Name);
  expect(await rolesAfter("-description=d")).toEqual(["a"]);
  expect(await rolesAfter(`-append-role-id=${ids.b.slice(0, 8)} -append-role-name=a`)).toEqual(["a", "b"]);
  expect(await rolesAfter("-role-name=b")).toEqual(["b"]);
  expect(await rolesAfter("-role-name=a -merge-roles")).toEqual(["b", "a"]);
  await printed("role delete -name=a");
  const expanded = await printed(`token read -accessor-id=${AccessorID} -expanded`);
  expect(expanded).toContain(`Roles:\n   ${ids.b} - b\n\n`);
  expect(expanded).toContain('service "b" { policy = "write" }');
});

test("an update of an auth method or a binding rule keeps what it does not name", async () => {
  await printed("auth-method create -type=jwt -name=m -max-token-ttl=90m", `-config=${JSON.stringify(CONFIG)}`);
  const [head, config] = (await printed("auth-method update -name=m -description=d")).split("Config:\n");
  expect(head).toBe("Name:          m\nType:          jwt\nDescription:   d\nMaxTokenTTL:   1h30m0s\n");
  expect(JSON.parse(config)).toEqual(CONFIG);
  expect(await printed("auth-method list")).toBe("m:\n   Type:         jwt\n   Description:  d\n");
  const flags =
    "-bind-type=templated-policy -bind-name=builtin/service -bind-vars=name=${value.app} -selector=value.app==a";
  const { ID, BindVars } = await json(`binding-rule create -method=m ${flags}`);
  const update = `binding-rule update -id=${ID.slice(0, 8)}`;
  expect(await json(`${update} -description=d`)).toMatchObject({ BindVars, Selector: "value.app==a" });
  expect(await printed("binding-rule list -method=m")).toContain("   BindVars:\n        - Name: ${value.app}\n");
  expect(await printed(`${update} -bind-type=role -bind-name=r -selector=`)).toEndWith(
    "BindName:     r\nSelector:     \n",
  );
});

test("a templated policy is listed, read and previewed", async () => {
  expect(await printed("templated-policy list")).toStartWith("builtin/api-gateway\nbuiltin/dns\n");
  expect(await printed("templated-policy read -name=builtin/node -meta")).toContain('node "{{.Name}}"');
  expect(await printed("templated-policy preview -name=builtin/node -var=name:n")).toContain('Rules:\nnode "n"');
});

test.each([
  ["role create -name=empty", "Cannot create a role without -policy-id"],
  ["role read", "either the -id or -name"],
  ["role read -name=none", "role does not exist"],
  ["auth-method create -name=x", "'-type'"],
  ["auth-method create -name=x -type=kubernetes -kubernetes-host=h", "'-kubernetes-ca-cert'"],
  ["auth-method create -name=x -type=jwt -kubernetes-host=h", "only for the type kubernetes"],
  ["auth-method create -name=x -type=jwt -config=file.json", "or @FILE"],
  ['auth-method create -name=x -type=jwt -config={"BoundIssuer":"a","BoundIssuer":"b"}', "BoundIssuer"],
  ["auth-method create -name=x -type=aws-iam", '"aws-iam" is not supported'],
  ["binding-rule create -method=m -bind-name=a -bind-vars=name=a", "-bind-type is not templated-policy"],
  ["binding-rule read -id=none", "No such ID"],
  ["templated-policy preview -name=builtin/node", "Name is missing"],
])("acl %s says what is wrong", async (line, text) => {
  expect(await acl(line)).toEqual([1, "", expect.stringContaining(text)]);
});

test("a flag replaces a field that was written in another spelling", async () => {
  const config = { host: "https://127.0.0.1:1", service_account_jwt: signJwt(createKey("ES256"), {}) };
  await printed(`auth-method create -name=spelled -type=kubernetes -config=${JSON.stringify(config)}`);
  const updated = await printed("auth-method update -name=spelled -kubernetes-host=https://127.0.0.1:2 -format=json");
  expect(JSON.parse(updated).Config).toEqual({ ...config, host: undefined, Host: "https://127.0.0.1:2" });
});
