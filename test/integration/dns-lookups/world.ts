// A server and a client agent from DNS packets on, with a scripted datacenter "east" and a clock in the test's hand.
import { decode, encode } from "dns-packet";
import { ClientLookups } from "../../../src/agent/client/dns-lookups.ts";
import { ServerLookups } from "../../../src/agent/server/dns/dns-lookups.ts";
import { DnsResponder } from "../../../src/api/dns/responder.ts";
import { Budget } from "../../../src/base/index.ts";
import {
  checkInput,
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  OutputGate,
  registration,
} from "../../../src/fsm/index.ts";
import { TestClock } from "../../../src/http2/testing/peer.ts";
import { Metrics } from "../../../src/telemetry/index.ts";

const SELECTION = { tags: [], isOnlyPassing: false, ignoredChecks: [], nodeMeta: [], serviceMeta: [], near: "" };

/** A row of `/v1/health/service`. */
export function row(service, node, nodeAddress, { status = "passing", ...more } = {}) {
  return {
    Node: { Node: node, Address: nodeAddress, Meta: { rack: "r1" } },
    Service: { ID: node, Service: service, Port: 80, Address: "", Weights: { Passing: 5, Warning: 2 }, ...more },
    Checks: [{ CheckID: "up", Status: status }],
  };
}

/** `dns`: options of both agents' responders. */
export function createWorld(rows = [], dns = {}) {
  const [clock, fsm] = [new TestClock(), createKonsulFsm()];
  clock.defer = setImmediate;
  const east = scriptedDatacenter(rows, clock);
  const never = () => false;
  const replica = {
    fsm,
    refusal: () => undefined,
    isBehind: never,
    isCatchingUp: never,
    isOlderThanShown: never,
    mayAwaitRestore: never,
  };
  const errors = [];
  const logger = { error: (message) => errors.push(message) };
  const context = { replica, clock, logger, access: { isEnabled: false }, datacenter: "west", random: Math.random };
  const settings = { permissions: "anonymous", onlyPassing: dns.onlyPassing ?? false, staleMsMax: 60_000 };
  const lookups = new ServerLookups(() => ({ ...context, datacenters: east.links }), settings);
  const connection = { callCount: 0, bytes: 0 };
  const call = async (method, body) => {
    if (method === "dns-change") return { kind: "answer", body: await lookups.untilChange() };
    connection.callCount += 1;
    const response = await lookups.serve(body);
    connection.bytes += response.length;
    return { kind: "answer", body: response };
  };
  const link = { server: { call }, watch: () => never };
  const ofClient = new ClientLookups({ clock, settings, link, registry: fsm.registry });
  const common = { clock, logger, registry: fsm.registry, ...dns };
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const register = (service, node, address, { status = "passing", meta = [], ...more } = {}) =>
    apply(
      registration(nodeInput(node, { address, meta }), {
        service: instanceInput(service, { id: node, port: 80, ...more }),
        checks: [{ ...checkInput("up", { serviceId: node }), status }],
      }),
    );
  const setQuery = (name, selection, more = {}) => {
    const old = fsm.queries.resolve(name);
    const fields = { id: old?.id ?? crypto.randomUUID(), name, session: "", secretHash: "", ttl: "", ...more };
    const failover = { nearestCount: 0, datacenters: [], hasTargets: false };
    const query = { ...fields, selection: { ...SELECTION, ...failover, ...selection } };
    apply({ kind: "query-set", index: old?.modifyIndex ?? 0, query });
  };
  register("db", "local", "10.1.0.1");
  const [server, client] = [lookups, ofClient].map((one) => resolverOf({ ...common, lookups: one }));
  return { clock, east, lookups, link, connection, errors, server, client, apply, register, setQuery };
}

function scriptedDatacenter(rows, clock) {
  const east = { rows, paths: [], state: "up", bodies: {}, links: undefined };
  const bodyOf = (path) => {
    const [, , first, second, name] = new URL(path, "http://east").pathname.split("/").map(decodeURIComponent);
    if (Object.hasOwn(east.bodies, `${first}/${second}`)) return east.bodies[`${first}/${second}`];
    if (first === "health") return east.rows.filter(({ Service }) => Service.Service === name);
    if (second === "services") return Object.fromEntries(east.rows.map(({ Service }) => [Service.Service, []]));
    if (second === "nodes") return east.rows.map(({ Node }) => Node);
    return second === "node" ? (east.rows.find(({ Node }) => Node.Node.toLowerCase() === name) ?? null) : undefined;
  };
  const read = async (_name, path) => {
    east.paths.push(path);
    if (east.delayMs !== undefined) await new Promise((resolve) => void clock.at(clock.now() + east.delayMs, resolve));
    if (east.state === "frozen") return new Promise(() => undefined);
    return east.state === "up" ? { kind: "answer", body: bodyOf(path) } : { kind: "unsent", reason: "it is down" };
  };
  east.links = { list: () => [{ name: "east", isUp: east.state !== "down" }], read };
  return east;
}

export function resolverOf(options) {
  const responder = new DnsResponder({
    domains: [["consul"]],
    datacenter: () => "west",
    ownNode: () => "local",
    isReadable: () => true,
    ttlOf: () => 0,
    mayReadNode: () => true,
    mayReadInstance: () => true,
    gate: () => OutputGate.OPEN,
    aclVersion: () => 0,
    recursors: [],
    answersPerAddress: 0,
    recordLimits: { addressesMax: 0, srvRecordsMax: 0 },
    budget: new Budget({ clock: options.clock, limitOf: () => Infinity }).ports.dns,
    metrics: new Metrics(),
    ...options,
  });
  const send = (name, type = "A", transport = "udp") => {
    const bytes = encode({ type: "query", id: 7, questions: [{ type, name }] });
    const reply = transport === "udp" ? responder.overUdp(bytes, "127.0.0.1") : responder.overTcp(bytes);
    // A socket reuses its buffer.
    bytes.fill(0xff);
    return reply;
  };
  const message = async (...question) => {
    const reply = send(...question);
    return decode(Buffer.from(reply instanceof Promise ? await reply : reply));
  };
  /** The response code, and the sorted records. */
  const ask = async (...question) => {
    const { rcode, answers } = await message(...question);
    return [rcode, ...answers.map(textOf).toSorted()].join(" ");
  };
  return { send, message, ask };
}

export function textOf({ type, data }) {
  return type === "SRV" ? `${data.target}:${data.port}/${data.weight}` : String(data);
}
