// The commands, between clusters from `konsul init`.
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { stopAgents, temporaryFolder } from "../agent.ts";
import { settingsIn, startInitServer } from "../init-files.ts";
import { asAdmin, link, linkAt, startDatacenter, untilLink } from "../linked.ts";
import { tlsSettings } from "../tls-settings.ts";

afterEach(stopAgents);

const ACLS = { "acl.enabled": true };

async function startInit(name: string) {
  const cwd = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1", "--datacenter", name], { cwd });
  const server = await startInitServer(cwd);
  const environment = {
    KONSUL_TOKEN: server.token,
    KONSUL_CA_CERT: settingsIn(join(cwd, "client.yaml"))["auto_tls.ca"],
  };
  const run = async (words: string, input?: string) =>
    konsul(words.split(" "), { url: server.url, environment, cwd, input });
  return { ...server, cwd, run };
}

test("invite, link, list and unlink; the link outlives a rotation of the CA, and shows no secret", async () => {
  const [east, west] = [await startInit("east"), await startInit("west")];
  const invited = await east.run("datacenter invite west");
  expect(invited.out).toMatch(/^konsul-invitation-\S+\n$/);
  expect((await east.run("datacenter list")).out).toMatch(/^west +invited/m);
  expect(await west.run(`datacenter link ${invited.out.trim()}`)).toMatchObject({
    code: 2,
    problems: expect.not.stringContaining("konsul-invitation"),
  });
  expect(await west.run("datacenter link -", invited.out.slice(0, 200))).toMatchObject({
    code: 1,
    problems: expect.stringContaining("truncated"),
  });
  // As an editor on Windows saves it.
  writeFileSync(join(west.cwd, "invitation"), `\uFEFF${invited.out.trim()}\r\n`);
  expect(await west.run("datacenter link invitation")).toMatchObject({ code: 0, problems: "Linked with east\n" });
  expect((await west.run("datacenter list")).out).toMatch(/^east +up +\d+ +https:\S+ +Konsul CA \w+$/m);
  expect((await west.run("cluster status")).out).toContain("Links: east is up");

  const [before] = (await linkAt(west, "east")).authorities;
  expect((await east.run("tls rotate . --out next")).problems).toContain("konsul datacenter list");
  for (const [file, count] of [
    ["server-transition.yaml", 2],
    ["server.yaml", 1],
  ] as const) {
    const next = settingsIn(join(east.cwd, "next", file));
    const keys = ["auto_tls.ca", "auto_tls.ca_key", "raft.join_tokens", "agents.join_tokens"];
    await east.reloadWith(Object.fromEntries(keys.map((key) => [key, next[key]])));
    await until("west learns the CAs", async () => (await linkAt(west, "east")).authorities.length, { equals: count });
  }
  expect((await linkAt(west, "east")).authorities).not.toContain(before);
  // A write has a new connection.
  expect((await west.asAdmin("PUT /kv/a?dc=east", "1")).text).toContain("got this request without a token");

  const { secret } = JSON.parse(Buffer.from(invited.out.split(".")[1], "base64url").toString());
  for (const path of ["/debug", "/changes?kind=all&since=1h", "/acl/tokens", "/datacenters"])
    expect((await east.asAdmin(`GET ${path}`)).text + east.log()).not.toContain(secret);
  expect(JSON.parse((await west.run("datacenter unlink east --json")).out).name).toBe("east");
  expect((await west.run("datacenter unlink east")).code).toBe(1);
});

test("an API with its own certificate is verified by the CA in tls.ca_file, or by the given one", async () => {
  const folder = temporaryFolder();
  const [tls, caFile] = [await tlsSettings(folder), join(folder, "konsul-ca.pem")];
  const [east, west] = [await startDatacenter("east", tls), await startDatacenter("west")];
  const { invitation, warnings } = (await asAdmin(east, "POST /datacenters/west/invitation")).body;
  expect(warnings.join()).toContain("If a private CA has signed it, give --ca");
  expect((await asAdmin(west, "POST /datacenters", { invitation })).text).toMatch(/unknown authority.*--ca/);
  const given = await konsul(["datacenter", "invite", "west", "--ca", caFile], { url: east.url });
  expect((await konsul(["datacenter", "link", "-"], { url: west.url, input: given.out })).code).toBe(0);
  await untilLink(west, "east", "up");

  const more = () => ({ ...tls, port: freePorts(1)[0], "tls.plain_port": freePorts(1)[0], "tls.ca_file": caFile });
  await link(await startDatacenter("north", { ...more(), "tls.client_auth": "off" }), west);
  const closed = await startDatacenter("south", { ...more(), "tls.client_auth": "require" });
  expect((await asAdmin(closed, "POST /datacenters/west/invitation")).text).toContain("tls.client_auth: require");
});

test("a migration copies no token of a link, and leaves the target's", async () => {
  const [east, west] = [await startDatacenter("east", ACLS), await startDatacenter("west", ACLS)];
  await link(east, west);
  const accessors = async () => (await asAdmin(west, "GET /acl/tokens")).text.match(/00000000-11c7-4d5a-b3e9-\w+/g);
  const before = await accessors();
  const words = ["migrate", "--from", east.url, "--from-token", east.token, "--token", west.token];
  const { out, problems } = await konsul(words, { url: west.url });
  expect([await accessors(), out + problems]).toEqual([before, expect.not.stringContaining("-0001-")]);
  expect(out + problems).toMatch(/\d tokens?/);
});
