// The TypeScript client's `discover`, with failover to linked datacenters.
import { afterEach, expect, test } from "bun:test";
import { Konsul } from "../../../src/client/package.ts";
import { until } from "../../until.ts";
import { stopAgents } from "../agent.ts";
import { asAdmin, link, startDatacenter, startLinked } from "../linked.ts";

afterEach(stopAgents);

async function begin() {
  const [west, east, north] = await Promise.all(["west", "east", "north"].map(async (name) => startDatacenter(name)));
  for (const other of [east, north]) await link(other, west);
  const errors = [];
  const unanswered = [];
  const send = async (url, request) =>
    fetch(url, request).catch((cause: unknown) => {
      unanswered.push(String(url));
      throw cause;
    });
  const konsul = new Konsul({ addresses: [west.url], fetch: send, onError: (error) => errors.push(error) });
  return { west, east, north, konsul, errors, unanswered, [Symbol.asyncDispose]: async () => konsul.close() };
}

const register = async (site, id: string) =>
  asAdmin(site, "PUT /register", { name: "web", id, address: "192.0.2.1", port: 80, ttl: "1h" });
const untilPicked = async (web, id) => until(`${id} is picked`, () => web.pick()?.id ?? "none", { equals: id });

test("it picks local instances first, then those of the first site that has one, and returns", async () => {
  await using sites = await begin();
  const { west, east, north, konsul, unanswered } = sites;
  await Promise.all([register(east, "east"), register(north, "north")]);
  const web = await konsul.services.discover("web", { failover: ["east", "north"] });
  expect(web.instances.map(({ id }) => id)).toEqual(["east"]);
  await register(west, "west");
  await untilPicked(web, "west");
  await west.call("DELETE /deregister/web?id=west");
  await untilPicked(web, "east");
  await east.stop();
  await untilPicked(web, "north");

  await west.stop();
  await until("the client has noticed", () => unanswered.filter((url) => url.includes("dc=north")).length > 1);
  expect(web.pick().id).toBe("north");
});

test("it starts while another site is down or not linked, and drops a site whose link is removed", async () => {
  await using sites = await begin();
  const { west, east, north, konsul, errors } = sites;
  await Promise.all([east.stop(), register(north, "north")]);
  const web = await konsul.services.discover("web", { failover: ["east", "nowhere", "north"] });
  expect(web.pick().id).toBe("north");
  expect(errors.map(({ code }) => code)).toContain("bad_request");
  await west.call("DELETE /datacenters/north");
  await untilPicked(web, "none");
  // A program may notice a change by the list's identity.
  expect(web.instances).toBe(web.instances);
  expect(await konsul.services.discover("web", { failover: "east" }).catch(String)).toContain("failover");
});

test("a local token reads the other site, and without its permission only the local list stays", async () => {
  const { east, west } = await startLinked({ "acl.enabled": true });
  const { body } = await asAdmin(west, "POST /acl/tokens", { service_identities: [{ name: "app" }] });
  const errors = [];
  await using konsul = new Konsul({ addresses: [west.url], token: body.secret, onError: (one) => errors.push(one) });
  await register(east, "east");
  const remote = await konsul.services.discover("web", { failover: ["east"] });
  expect(remote.pick().id).toBe("east");
  await asAdmin(west, "PUT /register", { name: "db", id: "db", port: 80, ttl: "1h" });
  const local = await konsul.services.discover("db");
  await asAdmin(west, `PUT /acl/tokens/${body.accessor_id}`, { service_identities: [] });
  await untilPicked(remote, "none");
  await until("all three watches have failed", () => errors.length >= 3);
  expect(local.pick().id).toBe("db");
});

test("its signal ends the wait for a site that does not respond", async () => {
  const west = await startDatacenter("west");
  const call = new AbortController();
  const send = async (url, request) => {
    if (!url.includes("dc=east")) return fetch(url, request);
    const ended = new Promise((resolve) => request.signal.addEventListener("abort", resolve));
    call.abort("given up");
    await ended;
    throw request.signal.reason;
  };
  const errors = [];
  await using konsul = new Konsul({ addresses: [west.url], fetch: send, onError: (one) => errors.push(one) });
  const failure = await konsul.services.discover("web", { failover: ["east"], signal: call.signal }).catch(String);
  expect([failure, errors]).toEqual(["given up", []]);
  await using forwarding = new Konsul({ addresses: [west.url], datacenter: "east" });
  expect(await forwarding.services.discover("web", { failover: ["north"] }).catch(String)).toContain("needs a client");
});
