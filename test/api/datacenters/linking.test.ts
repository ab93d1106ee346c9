import { afterEach, expect, test } from "bun:test";
import { invitationText, readInvitation } from "../../../src/datacenter/invitation.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { stopAgents } from "../agent.ts";
import { asAdmin, link, linkAt, startDatacenter, startLinked, untilLink } from "../linked.ts";

afterEach(stopAgents);

const ACLS = { "acl.enabled": true };
const PREFIX = "00000000-11c7-4d5a-b3e9-";

const invite = async (site, name = "west", body?) => asAdmin(site, `POST /datacenters/${name}/invitation`, body);
const redeem = async (site, invitation, more = {}) => asAdmin(site, "POST /datacenters", { invitation, ...more });
const linkTokensOf = async (site) =>
  (await asAdmin(site, "GET /acl/tokens")).body.tokens
    .map(({ accessor_id }) => accessor_id)
    .filter((accessor) => accessor.startsWith(PREFIX));

async function expectRefused(answer, words, ...sites) {
  expect(await answer).toMatchObject({ status: 409, body: { message: expect.stringContaining(words) } });
  for (const site of sites) {
    expect(
      (await asAdmin(site, "GET /datacenters")).body.datacenters.filter(({ state }) => state !== "invited"),
    ).toEqual([]);
    if (site.token !== "") expect(await linkTokensOf(site)).toEqual([]);
  }
}

test.each([{}, ACLS])("unlink on one side ends both directions, and a new invitation repairs it (%j)", async (more) => {
  const { east, west } = await startLinked(more);
  expect(await linkAt(west, "east")).toMatchObject({ addresses: [east.url], error: "", invitation_expires_at: null });
  const gauge = async (site) => (await asAdmin(site, "GET /metrics")).text.match(/^konsul_datacenter_link_up.*/gm);
  expect(await gauge(west)).toEqual(['konsul_datacenter_link_up{remote="east"} 1']);
  expect((await asAdmin(east, "DELETE /datacenters/WEST")).status).toBe(200);
  expect((await asAdmin(east, "DELETE /datacenters/west")).status).toBe(404);
  expect((await untilLink(west, "east", "down")).error).toContain("east has ended the link");
  expect([await gauge(east), await gauge(west)]).toEqual([null, ['konsul_datacenter_link_up{remote="east"} 0']]);
  await link(west, east);
  if (east.token !== "") expect([(await linkTokensOf(east)).length, (await linkTokensOf(west)).length]).toEqual([1, 1]);
});

test("a refused attempt names its cause, leaves nothing behind, and can be repeated", async () => {
  const [east, west] = [await startDatacenter("East", ACLS), await startDatacenter("WEST", ACLS)];
  const [north, open] = [await startDatacenter("north", ACLS), await startDatacenter("west")];
  const replaced = (await invite(east)).body.invitation;
  const { invitation, warnings } = (await invite(east, "West")).body;
  expect(warnings).toEqual([expect.stringContaining("plain HTTP"), expect.stringContaining("loopback")]);
  const nowhere = `127.0.0.1:${freePorts(1)[0]}`;
  const withFrom = (more) => {
    const read = readInvitation(invitation);
    return invitationText({ ...read, from: { ...read.from, ...more } });
  };
  const older = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("{}", { status: 404 }) });
  const attempts = [
    [west, "hello", "no invitation"],
    [west, invitation.slice(0, -20), "truncated"],
    [west, invitation.replace("-1.", "-2."), "later release"],
    [west, replaced, "a later one has replaced it"],
    [east, invitation, "This cluster has created the invitation"],
    [north, invitation, "is for a datacenter named west, and this one is named north"],
    [open, invitation, "east has ACLs and west has none"],
    [west, invitation, `east cannot reach west at http://${nowhere}: connection refused`, { addresses: [nowhere] }],
    [west, invitation, "it belongs to another cluster", { addresses: [north.url] }],
    [west, withFrom({ addresses: [`http://${nowhere}`] }), "west cannot reach east"],
    [west, withFrom({ addresses: [older.url.origin] }), "not Konsul 1.0"],
  ];
  for (const [site, text, words, more] of attempts) await expectRefused(redeem(site, text, more), words, east, site);
  await older.stop(true);
  const mangled = `\uFEFF"${invitation.replaceAll(/.{60}/g, "$&\r\n  ")}"\r\n`;
  expect(await redeem(west, mangled)).toMatchObject({ status: 200, body: { name: "east" } });
  expect((await linkAt(west, "east")).state).toBe("up");
  const tokens = [await linkTokensOf(east), await linkTokensOf(west)];
  await expectRefused(redeem(west, invitation), "already been used");
  expect([await linkTokensOf(east), await linkTokensOf(west)]).toEqual(tokens);
});

test.each([403, 503])(
  "a load balancer's %i in place of the inviter's response is an unknown outcome",
  async (status) => {
    const [east, west] = [await startDatacenter("east"), await startDatacenter("west")];
    await using balancer = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) => {
        const body = request.method === "POST" ? await request.bytes() : undefined;
        const response = await fetch(`${east.url}/link`, { method: request.method, body });
        return body === undefined ? response : new Response("", { status });
      },
    });
    const { invitation } = (await invite(east, "west", { addresses: [balancer.url.origin] })).body;
    expect((await redeem(west, invitation)).body.error).toBe("outcome_unknown");
    expect((await linkAt(east, "west")).state).not.toBe("invited");
  },
);

test("names must be DNS labels without another meaning, and differ", async () => {
  const east = await startDatacenter("dc1");
  for (const name of ["a.b", "_tcp", "a-", "x".repeat(64), "service", "Node", "query", "addr", "dc"])
    expect([name, (await invite(east, name)).status]).toEqual([name, 400]);
  for (const address of ["ftp://a", "http://a/b", "http://u:p@a", "a b", ""])
    expect([address, (await invite(east, "west", { addresses: [address] })).status]).toEqual([address, 400]);
  expect((await invite(east, "west", { ca: "text" })).status).toBe(400);
  await expectRefused(invite(east, "DC1"), "change the setting datacenter");
  await expectRefused(invite(await startDatacenter("service")), "this datacenter's name must not be service");
  expect((await asAdmin(east, "GET /datacenters")).body.datacenters).toEqual([]);
});

test("of two attempts with one invitation, at most one succeeds", async () => {
  const east = await startDatacenter("east", ACLS);
  const rivals = [await startDatacenter("west", ACLS), await startDatacenter("west", ACLS)];
  const { invitation } = (await invite(east)).body;
  const answers = await Promise.all(rivals.map(async (site) => redeem(site, invitation)));
  expect(answers.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 409]);
  expect((await Promise.all([east, ...rivals].map(linkTokensOf))).flat()).toHaveLength(2);
});

test("a link's token can be deleted, but not created, changed or cloned", async () => {
  const { east, west } = await startLinked(ACLS);
  const [accessor] = await linkTokensOf(east);
  for (const [request, body] of [
    [`PUT /acl/tokens/${accessor}`, { policies: ["global-management"] }],
    [`PUT /v1/acl/token/${accessor}`, { Policies: [{ Name: "global-management" }] }],
    [`PUT /v1/acl/token/${accessor}/clone`, {}],
    ["PUT /v1/acl/token", { AccessorID: `${PREFIX}000000000001` }],
  ])
    expect((await asAdmin(east, request, body)).text).toContain("reserved for links");
  expect((await asAdmin(east, `DELETE /acl/tokens/${accessor}`)).status).toBe(200);
  expect((await untilLink(west, "east", "down")).error).toMatch(/deleted its token.*konsul datacenter invite east/);
});

test("a backup has the other side's token, so the default policy no longer allows one", async () => {
  const settings = { ...ACLS, "acl.default_policy": "allow" };
  const [east, west] = [await startDatacenter("east", settings), await startDatacenter("west", settings)];
  const backup = async () => (await asAdmin({ url: west.url }, "GET /snapshot")).status === 200;
  expect(await backup()).toBe(true);
  await link(east, west);
  expect(await backup()).toBe(false);
});

test("a restore keeps the link, and a rehearsal gets neither it nor its token", async () => {
  const { east, west } = await startLinked(ACLS);
  const headers = { "x-konsul-token": east.token };
  const backup = await (await fetch(`${east.url}/snapshot`, { headers })).bytes();
  await link(east, west);
  const tokens = await linkTokensOf(east);
  const { body: preview } = await asAdmin(east, "PUT /snapshot?check", backup);
  expect(preview).toMatchObject({ lost_tokens: { count: 0 }, revived_tokens: { count: 0 }, after: preview.before });
  expect((await asAdmin(east, "PUT /snapshot", backup)).status).toBe(200);
  expect([await linkTokensOf(east), (await linkAt(east, "west")).state]).toEqual([tokens, "up"]);
  const copy = await startDatacenter("east", ACLS);
  expect((await asAdmin(copy, "PUT /snapshot", backup)).status).toBe(200);
  const restored = { ...copy, token: east.token };
  expect([await linkTokensOf(restored), await linkAt(restored, "west")]).toEqual([[], undefined]);
});

test("after a total loss, the neighbour names the remedy", async () => {
  const [port] = freePorts(1);
  const [east, west] = [await startDatacenter("east", { port }), await startDatacenter("west")];
  await link(east, west);
  await east.stop();
  const rebuilt = await east.again();
  await until("west finds the other cluster", async () => (await linkAt(west, "east")).error, {
    is: (error) => /belongs to another cluster. If east was rebuilt, run konsul datacenter invite east/.test(error),
  });
  await link(west, rebuilt);
});
