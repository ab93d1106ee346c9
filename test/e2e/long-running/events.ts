// The ordinary events of a year, in the order in which they happen to the same processes.
import { readFileSync, writeFileSync } from "node:fs";
import { asAdmin, type Site as AdminSite } from "../../api/linked.ts";
import { until } from "../../until.ts";
import { senderAt, type Site } from "./site.ts";

export interface Event {
  /** As in the manual. */
  readonly name: string;
  readonly begin: (site: Site) => Promise<unknown>;
  /** For an event that lasts: what a row must log if it cannot deliver meanwhile. */
  readonly cause?: RegExp;
  readonly end?: (site: Site) => Promise<unknown>;
  /** The value of a change while it lasts. Default: valid JSON. */
  readonly valueWith?: (mark: string) => string;
}

/** The rows start while it lasts. */
export const NO_LEADER: Event = {
  name: "There is no leader at the start",
  begin: async ({ leader }) => leader.stop(),
  cause: /leader|Waiting for the cluster|No response/i,
  end: async ({ leader }) => leader.start(),
};

/** It never ends, and no row may deliver. */
export const REVOKED: Event = {
  name: "The token is revoked, and has no successor",
  begin: async (site) => {
    await site.admin(`DELETE /acl/auth-methods/${site.login.auth_method}`);
    await deleteTokens(site.west, await tokensOf(site.west));
    for (const agent of [site.follower, site.machine]) await agent.untilRejected(read(site, "west.token"));
  },
  cause: /token is not known|ACL not found|There is no auth method/,
};

export const EVENTS: readonly Event[] = [
  { name: "The token file is renewed", begin: renewTokenFiles },
  { name: "The login is renewed", begin: renewLogin },
  { name: "The client certificate is renewed", begin: renewClientCertificate },
  { name: "The CA is rotated", begin: rotateCa },
  {
    name: "A value is malformed",
    begin: async () => {},
    cause: /out stays as it is: .*parseJSON/,
    valueWith: (mark) => `{"mark":"${mark}"]`,
  },
  {
    name: "The state is full",
    begin: fill,
    cause: /limits\.max_state_bytes/,
    end: async ({ admin }) => admin("DELETE /v1/kv/ballast/?recurse"),
  },
  {
    name: "The agent restarts",
    begin: async ({ follower, machine }) => {
      for (const agent of [machine, follower]) {
        await agent.stop();
        await agent.start();
      }
    },
  },
  { name: "A backup is restored", begin: restore },
];

function read({ file }: Site, name: string) {
  return readFileSync(file(name), "utf8");
}

function savedLogin(site: Site) {
  return JSON.parse(read(site, "konsul/logins.json")).logins[0].secret;
}

/** Those of the rows. */
async function tokensOf(site: AdminSite) {
  const tokens = await senderAt(site)("GET /v1/acl/tokens");
  return tokens.filter(({ Policies }) => Policies?.some(({ Name }) => Name === "app"));
}

async function deleteTokens(site: AdminSite, tokens) {
  if (tokens.length === 0) throw new Error("There is no token to delete");
  for (const { AccessorID } of tokens) await senderAt(site)(`DELETE /acl/tokens/${AccessorID}`);
}

async function renewTokenFiles(site: Site) {
  const [inWest, inEast, old] = [await tokensOf(site.west), await tokensOf(site.east), read(site, "west.token")];
  await site.writeTokens();
  await deleteTokens(site.east, inEast);
  await deleteTokens(
    site.west,
    inWest.filter(({ AuthMethod }) => !AuthMethod),
  );
  for (const agent of [site.follower, site.machine]) await agent.untilRejected(old);
}

async function renewLogin(site: Site) {
  const logins = (await tokensOf(site.west)).filter(({ AuthMethod }) => AuthMethod);
  const secret = savedLogin(site);
  await site.logIn();
  await deleteTokens(site.west, logins);
  await site.follower.untilRejected(secret);
}

/** The steps of "Renew a client certificate" that replace the clients' CA. */
async function renewClientCertificate(site: Site) {
  const { first, issue } = site.certificates;
  const trust = async (authorities: string) => {
    writeFileSync(site.file("client-ca.pem"), authorities);
    await site.follower.reload();
  };
  const next = await issue();
  await trust(`${first.ca}\n${next.ca}`);
  next.install();
  await trust(next.ca);
  await untilRefused(site, { cert: first.cert, key: first.key });
}

/** The steps of "Rotate the CA and the join tokens". */
async function rotateCa(site: Site) {
  const { run, file, admin, leader, follower, machine } = site;
  const old = read(site, "ca.pem");
  const untilGone = async (finding: string) =>
    until(`the status has no ${finding}`, async () => (await admin("GET /cluster/status")).security ?? [], {
      is: (items) => !items.some(({ code }) => code === finding),
    });
  await run("tls rotate prod --out prod-2");
  for (const server of [leader, follower]) await server.install(file("prod-2/server-transition.yaml"));
  await machine.install(file("prod-2/client.yaml"));
  site.installCa("prod-2");
  await untilGone("old_credentials");
  for (const server of [leader, follower]) await server.install(file("prod-2/server.yaml"));
  await untilGone("unfinished_rotation");
  await untilRefused(site, { ca: old });
}

/** Waits until the follower works with the present files, and no longer with these old ones. */
async function untilRefused(site: Site, old: Bun.TLSOptions) {
  const present = { ca: read(site, "ca.pem"), cert: read(site, "cert.pem"), key: read(site, "key.pem") };
  const connects = async (tls) =>
    fetch(`${site.follower.url}/health/live`, { tls, keepalive: false }).then(Boolean, () => false);
  const outcomes = async () => [await connects(present), await connects({ ...present, ...old })];
  await until("only the new files work", outcomes, { equals: [true, false] });
}

/** The rows' tokens use up their shares of the reserve too. The test writes its changes within its own share. */
async function fill(site: Site) {
  for (const token of [read(site, "west.token"), savedLogin(site)])
    for (const bytes of [100_000, 2000]) {
      const put = async () =>
        asAdmin({ ...site.west, token }, `PUT /kv/ballast/${crypto.randomUUID()}`, "v".repeat(bytes));
      await until("the state is full", put, { is: ({ body }) => body.error === "state_full", everyMs: 0 });
    }
}

async function restore({ west, admin }: Site) {
  const backup = await (await fetch(`${west.url}/snapshot`, { headers: { "x-konsul-token": west.token } })).bytes();
  await admin("PUT /kv/app/later", "not in the backup");
  await admin("PUT /snapshot", backup);
}
