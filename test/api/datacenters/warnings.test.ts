// What the commands say before an outage would show it.
import { join } from "node:path";
import { expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { temporaryFolder } from "../agent.ts";
import { asAdmin, link, linkAt, startLinked } from "../linked.ts";

const { east, west } = await startLinked({ "acl.enabled": true });
const run = async (words: string, more = {}) =>
  konsul(words.split(" "), { url: east.url, environment: { KONSUL_TOKEN: east.token, ...more } });
const create = async (Name: string, Datacenters: string[] = []): Promise<string> => {
  const Session = Name === "" ? (await asAdmin(east, "PUT /v1/session/create", {})).body.ID : "";
  const Service = { Service: "web", Failover: { Datacenters } };
  return (await asAdmin(east, "POST /v1/query", { Name, Session, Service })).body.ID;
};

test("KONSUL_DATACENTER selects nothing, and a command warns if it names another datacenter", async () => {
  const put = async (name: string) => (await run("kv put a 1", { KONSUL_DATACENTER: name })).problems;
  expect(await put("west")).toContain("this command uses east");
  expect(await put("East")).not.toContain("KONSUL_DATACENTER");
  expect(await put("e_ast")).toContain("KONSUL_DATACENTER");
  expect((await asAdmin(west, "GET /kv/a")).status).toBe(404);
});

test("a restore and its dry run name the prepared queries that go or come back", async () => {
  const [file, old] = [join(temporaryFolder(), "backup"), await create("old")];
  await create("same");
  await run(`snapshot save ${file}`);
  await asAdmin(east, `DELETE /v1/query/${old}`);
  await create("new");
  await create("");
  expect((await run(`snapshot restore ${file} --dry-run`)).out).toContain(
    '2 prepared queries would be deleted: "new", …\n1 prepared query would be brought back or changed: "old"',
  );
  expect((await run(`snapshot restore ${file} --yes`)).problems).toContain(
    '2 prepared queries deleted: "new", …\n1 prepared query brought back or changed: "old"',
  );
});

test("the side that has deleted a link token shows it", async () => {
  const [accessor] = /00000000-11c7-4d5a-b3e9-\w+/.exec((await asAdmin(east, "GET /acl/tokens")).text);
  await asAdmin(east, `DELETE /acl/tokens/${accessor}`);
  expect((await linkAt(east, "west")).state).toBe("degraded");
  const remedy = /west cannot read this datacenter.*konsul datacenter invite west/;
  expect((await run("datacenter list")).problems).toMatch(remedy);
  expect((await run("cluster status")).out).toMatch(remedy);
  await link(east, west);
});

test("the status names a query whose token is gone, until the query has another", async () => {
  const status = async () => (await run("cluster status")).out;
  const createToken = async () => (await asAdmin(east, "PUT /v1/acl/token", {})).body;
  const { AccessorID, SecretID } = await createToken();
  const query = { Name: "rotated", Service: { Service: "web" } };
  const { ID } = (await asAdmin(east, "POST /v1/query", { ...query, Token: SecretID })).body;
  expect(await status()).not.toContain("rotated");
  await asAdmin(east, `DELETE /v1/acl/token/${AccessorID}`);
  expect(await status()).toMatch(/token does not exist or has expired.*queries: rotated/);
  await asAdmin(east, `PUT /v1/query/${ID}`, { ...query, Token: (await createToken()).SecretID });
  expect(await status()).not.toContain("rotated");
});

test("the status names queries with an unlinked target, and unlink those that use the link", async () => {
  const status = async () => JSON.parse((await run("cluster status --json")).out);
  await create("right", ["West", "east"]);
  const { verdict, attention } = await status();
  expect(attention.map(({ kind }) => kind)).not.toContain("query_target_unlinked");
  await create("typo", ["wset"]);
  const secret = await create("", ["wset"]);
  const { out, code } = await run("cluster status");
  expect(out).toMatch(/without a link: wset.*queries: typo, 1 without a visible name/);
  expect([code, out.includes(secret), (await status()).verdict.level]).toEqual([0, false, verdict.level]);
  expect((await run("datacenter unlink west")).problems).toContain("no longer fail over to west: right\n");
});
