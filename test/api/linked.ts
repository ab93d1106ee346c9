// Links between in-process clusters.
import { until } from "../until.ts";
import { call, startAgent, type Settings } from "./agent.ts";

/** Any agent of a cluster. With ACLs, `token` has all rights. */
export interface Site {
  readonly url: string;
  readonly token?: string;
}

/** A request with the site's token. */
export async function asAdmin({ url, token = "" }: Site, request: string, body?: unknown) {
  return call(url, request, body, token === "" ? {} : { "x-konsul-token": token });
}

/** A cluster of one server with this name. With `acl.enabled`, `token` has all rights. */
export async function startDatacenter(datacenter: string, settings: Settings = {}) {
  const agent = await startAgent({ datacenter, ...settings });
  const token: string = settings["acl.enabled"] === true ? (await agent.call("POST /acl/bootstrap")).body.secret : "";
  return { ...agent, token };
}

/** `east` and `west`, linked. */
export async function startLinked(settings: Settings = {}) {
  const [east, west] = [await startDatacenter("east", settings), await startDatacenter("west", settings)];
  await link(east, west);
  return { east, west };
}

/** Links two clusters, and waits until all their servers reach the other side. `terms` are those of the invitation. */
export async function link(inviter: Site, invited: Site, terms: object = {}) {
  const [from, to] = await Promise.all(
    [inviter, invited].map(async (site) => (await asAdmin(site, "GET /datacenters")).body.datacenter),
  );
  const { invitation } = succeeded(await asAdmin(inviter, `POST /datacenters/${to}/invitation`, terms));
  succeeded(await asAdmin(invited, "POST /datacenters", { invitation }));
  await Promise.all([untilLink(inviter, to, "up"), untilLink(invited, from, "up")]);
}

/** Returns the link as `GET /datacenters` shows it. */
export async function untilLink(site: Site, name: string, state: "up" | "degraded" | "down") {
  return until(`the link to ${name} is ${state}`, async () => linkAt(site, name), {
    is: (one) => one?.state === state,
  });
}

export async function linkAt(site: Site, name: string) {
  return (await asAdmin(site, "GET /datacenters")).body.datacenters?.find((one) => one.name === name.toLowerCase());
}

function succeeded({ status, text, body }: Awaited<ReturnType<typeof call>>) {
  if (status !== 200) throw new Error(`Cannot link: ${text}`);
  return body;
}
