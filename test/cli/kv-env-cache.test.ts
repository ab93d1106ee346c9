import { chmodSync, chownSync, existsSync, lstatSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { stopAgents, temporaryFolder } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { konsul } from "./command.ts";

afterAll(stopAgents);

const json = (body, status = 200) => Response.json(body, { status, headers: { "x-konsul-index": "7" } });
const failure = (status, error) => () => json({ error, message: error }, status);
const keys = (values) => () =>
  json({ at: 7, entries: Object.entries(values).map(([key, value]) => ({ key: `app/${key}`, value, flags: 0 })) });

/** A stand-in for an agent, and a cache that one read of it has filled. */
async function cached({ tls, flags = [], values = { colour: "green" } } = {}) {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: (request) => site.respond(request) });
  const url = server.url.origin;
  const site = {
    server,
    file: join(temporaryFolder(), "keys"),
    respond: keys(values),
    env: async (words = [], more = {}) =>
      konsul(["kv", "env", "--token=team-secret", "--cache", site.file, "app/", ...words], { url, ...more }),
    [Symbol.dispose]: () => void server.stop(true),
  };
  expect(await site.env(flags)).toMatchObject({ code: 0, problems: "" });
  return site;
}

test.concurrent.each([
  ["is down", (site) => site.server.stop(true)],
  ["hangs", (site) => (site.respond = async () => new Promise(() => {}))],
  ["has no leader", (site) => (site.respond = failure(503, "no_leader"))],
  ["is stale", (site) => (site.respond = failure(503, "stale"))],
])("the command starts from the cache if the agent %s", async (_, fail) => {
  using site = await cached();
  const stored = readFileSync(site.file, "utf8");
  await fail(site);
  const { out, problems } = await site.env(["--", "printenv", "COLOUR"]);
  expect([out, problems]).toEqual(["green\n", expect.stringMatching(/cached keys .* read \d+ \w+ ago/)]);
  expect([readFileSync(site.file, "utf8"), lstatSync(site.file).mode & 0o777]).toEqual([stored, 0o600]);
  expect(stored).not.toContain("team-secret");
});

test.concurrent("the rules for names and the environment apply to the last good keys", async () => {
  using site = await cached({ values: { colour: "green", uid: "7" }, flags: ["--allow=UID"] });
  site.respond = keys({ "ld-preload": "x" });
  expect((await site.env()).code).toBe(1);
  await site.server.stop(true);
  const runs = [site.env(), site.env(["--allow=UID"], { environment: { COLOUR: "red" } })];
  expect(await Promise.all(runs)).toMatchObject([{ code: 1, out: "" }, { out: "export UID='7'\n" }]);
});

test.concurrent("without a quorum, a server's local keys win only if they are newer than the cache", async () => {
  using site = await cached();
  const serverOfAge = (ageMs) => (request) => {
    const { searchParams } = new URL(request.url);
    if (searchParams.get("consistent") !== "false") return failure(503, "no_leader")();
    const isTooOld = searchParams.has("max_stale") && ageMs > Number.parseInt(searchParams.get("max_stale"), 10);
    return isTooOld ? failure(503, "stale")() : keys({ colour: `of ${ageMs}` })();
  };
  site.respond = serverOfAge(3_600_000);
  expect((await site.env()).out).toBe("export COLOUR='green'\n");
  site.respond = serverOfAge(1000);
  expect(await site.env()).toMatchObject({
    out: "export COLOUR='of 1000'\n",
    problems: expect.stringContaining("local keys"),
  });
  expect(readFileSync(site.file, "utf8")).toContain("of 1000");
  rmSync(site.file);
  expect((await site.env(["--timeout=100ms"])).out).toBe("export COLOUR='of 1000'\n");
});

test("an agent that recovers in time is preferred", async () => {
  using site = await cached();
  const responses = [failure(503, "stale"), keys({ colour: "blue" })];
  site.respond = () => responses.shift()();
  expect((await site.env()).out).toBe("export COLOUR='blue'\n");
  expect(readFileSync(site.file, "utf8")).toContain("blue");
});

test.each([
  ["a denial", failure(403, "permission_denied")],
  ["an unknown token", failure(401, "unauthenticated")],
  ["a missing prefix", keys({})],
])("%s fails, and deletes the cache", async (_, respond) => {
  using site = await cached();
  site.respond = respond;
  expect(await site.env()).toMatchObject({ code: 1, problems: expect.stringContaining("Deleting the cache") });
  expect(existsSync(site.file)).toBe(false);
  await expectIgnored(site, "There are no cached keys");
});

test("a denial deletes no file but the cache of its own read", async () => {
  using site = await cached();
  site.respond = failure(403, "permission_denied");
  expect([(await site.env(["other/"])).code, existsSync(site.file)]).toEqual([1, true]);
});

test("with several addresses, a second agent is preferred to the cache, and a proxy's denial fails", async () => {
  using site = await cached();
  using other = await cached();
  const both = [`--http-addr=${site.server.url.origin},${other.server.url.origin}`];
  expect((await site.env(both)).code).toBe(0);
  site.respond = failure(503, "no_leader");
  other.respond = keys({ colour: "blue" });
  expect((await site.env(both)).out).toContain("blue");
  for (const one of [site, other]) one.respond = () => new Response("Forbidden", { status: 403 });
  expect(await site.env(both)).toMatchObject({ code: 1, out: "" });
});

test("an untrusted certificate fails, and keeps the cache", async () => {
  const cwd = temporaryFolder();
  for (const words of ["ca create", "cert create --node n --host 127.0.0.1"])
    await konsul(["tls", ...words.split(" ")], { cwd });
  const tls = { cert: Bun.file(join(cwd, "n.pem")), key: Bun.file(join(cwd, "n-key.pem")) };
  using site = await cached({ tls, flags: ["--ca-cert", join(cwd, "konsul-ca.pem")] });
  expect(await site.env()).toMatchObject({ code: 1, problems: expect.stringContaining("not trusted") });
  expect(existsSync(site.file)).toBe(true);
});

test.concurrent("a rejected client certificate fails, but an agent that stops during the read is an outage", async () => {
  const [own, other] = [temporaryFolder(), temporaryFolder()];
  for (const cwd of [own, other])
    for (const words of ["ca create", "cert create --node n --host 127.0.0.1"])
      await konsul(["tls", ...words.split(" ")], { cwd });
  const [ca, cert, key] = ["konsul-ca.pem", "n.pem", "n-key.pem"].map((name) => join(own, name));
  const tls = {
    ca: Bun.file(ca),
    cert: Bun.file(cert),
    key: Bun.file(key),
    requestCert: true,
    rejectUnauthorized: true,
  };
  const as = (cwd) => [`--ca-cert=${ca}`, `--client-cert=${cwd}/n.pem`, `--client-key=${cwd}/n-key.pem`];
  using site = await cached({ tls, flags: as(own) });
  const problems = expect.stringContaining("probably rejects the client certificate");
  expect(await site.env(as(other))).toMatchObject({ code: 1, out: "", problems });
  site.respond = async () => new Promise(() => void site.server.stop(true));
  expect(await site.env(as(own))).toMatchObject({ code: 0, problems: expect.stringContaining("cached keys") });
});

async function expectIgnored(site, why, words = []) {
  site.respond = failure(503, "stale");
  expect(await site.env(words)).toMatchObject({ code: 1, out: "", problems: expect.stringContaining(why) });
}

test("a cache of another read, a writable one and a damaged one are ignored", async () => {
  using site = await cached();
  using other = await cached();
  for (const word of ["more/", "--datacenter=south", `--http-addr=${other.server.url.origin}`]) {
    other.respond = failure(503, "stale");
    await expectIgnored(site, "is for other", [word]);
  }
  chmodSync(site.file, 0o620);
  await expectIgnored(site, "another user");
  writeFileSync(other.file, readFileSync(other.file, "utf8").replace("green", "greed"));
  await expectIgnored(other, "damaged");
});

test.if(requires("root"))("a cache of another user is ignored", async () => {
  using site = await cached();
  chownSync(site.file, 1, 1);
  await expectIgnored(site, "another user");
});

test("a cache that cannot be written is a warning, and --stale is rejected", async () => {
  using site = await cached();
  expect((await site.env(["--stale"])).code).toBe(2);
  symlinkSync(site.file, `${site.file}-link`);
  for (const file of [`${site.file}-missing/keys`, `${site.file}-link`]) {
    site.file = file;
    expect(await site.env()).toMatchObject({ code: 0, problems: expect.stringContaining("Cannot write the cache") });
  }
});
