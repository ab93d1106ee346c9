// Two linked datacenters, with a proxy on the way from east to west.
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import { afterTests } from "../../clean-up.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { startMachine, type Settings } from "../agent.ts";
import { link, startDatacenter } from "../linked.ts";

type Handler = (incoming: IncomingMessage, outgoing: ServerResponse) => unknown;

/** `machine` is a client agent of east. `isInward`: the proxy is on the way to east instead. */
export async function startTapped(given: Settings = {}, { isInward = false } = {}) {
  const etcd = () => ({ "etcd.port": freePorts(1)[0] });
  const peer = `127.0.0.1:${freePorts(1)[0]}`;
  const raft = { "raft.bootstrap": true, "raft.bind_addr": peer, "raft.join_tokens": ["secret"] };
  const east = await startDatacenter("east", { ...given, ...etcd(), ...raft, "raft.node_name": "east-server" });
  const west = await startDatacenter("west", { ...given, ...etcd() });
  const [to, from] = isInward ? [east, west] : [west, east];
  const tap = await startTap(to.url);
  await link(to, from, { addresses: [tap.url] });
  const machine = await startMachine([peer], { datacenter: "east", ...etcd(), "raft.node_name": "east-machine" });
  return { east, west, machine, tap };
}

export async function startTap(target: string) {
  const pass = (incoming: IncomingMessage, outgoing: ServerResponse, to = target) => {
    const { method, url, headers } = incoming;
    const onward = request(`${to}${url}`, { method, headers, agent: false }, (response) => {
      outgoing.writeHead(response.statusCode, response.headers).flushHeaders();
      response.on("error", () => outgoing.destroy()).pipe(outgoing);
    });
    incoming.pipe(onward.on("error", () => outgoing.destroy()));
    outgoing.on("close", () => onward.destroy());
  };
  const server = createServer((incoming, outgoing) => {
    if (tap.isCut) return void incoming.socket.destroy();
    const isOfLink = incoming.url === "/link";
    if (isOfLink) tap.linkToken = String(incoming.headers["x-konsul-token"] ?? tap.linkToken);
    else tap.seen.push(incoming);
    return ((isOfLink ? tap.insteadOfLink : tap.instead) ?? pass)(incoming, outgoing);
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  afterTests(() => {
    server.closeAllConnections();
    server.close();
  });
  const tap = {
    url: `http://127.0.0.1:${server.address().port}`,
    /** All but the link's own requests. */
    seen: [] as IncomingMessage[],
    /** Of the link that it is on. */
    linkToken: "",
    /** Responds in the target's place. */
    instead: undefined as Handler | undefined,
    /** The same for the link's own requests. */
    insteadOfLink: undefined as Handler | undefined,
    pass,
    isCut: false,
    reset: () => void Object.assign(tap, { seen: [], instead: undefined, insteadOfLink: undefined, isCut: false }),
  };
  return tap;
}

export async function register(
  agent: { call: (...args: any[]) => Promise<{ status: number; text: string }>; token: string },
  service: string,
  node: string,
) {
  const body = { Node: node, Address: "192.0.2.1", Service: { Service: service, Port: 80 } };
  const { status, text } = await agent.call("PUT /v1/catalog/register", body, { "x-konsul-token": agent.token });
  if (status !== 200) throw new Error(text);
}
