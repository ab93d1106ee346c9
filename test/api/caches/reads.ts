// The reads of a run: how they are drawn, how they are sent, and which part of an answer all agents must share.
import { takeMessages } from "../../../src/api/etcd/body.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { decode } from "../../../src/api/etcd/protobuf.ts";
import type { Prng } from "../../../src/base/index.ts";
import { askDns } from "../../released/dns.ts";
import { call } from "../agent.ts";
import { connect, under } from "../etcd-client.ts";
import { NODE_NAMES, SERVICE_NAMES } from "../leaks/planted.ts";
import { Generator, ROUTES } from "../leaks/requests.ts";
import { EXCLUDED_KEY } from "./changes.ts";
import type { World } from "./world.ts";

export interface Read {
  readonly name: string;
  /** A client agent would only forward it, or has an answer of its own. */
  readonly isForServers?: boolean;
  /** The comparable part of an agent's answer, as text. */
  readonly send: (agent) => Promise<string>;
}

/** Routes without an answer that agents share. Any other route that reads is compared, a new one too. */
const NOT_COMPARED: Readonly<Record<string, RegExp>> = {
  "It describes the agent that is asked":
    /^\/(?:v1\/agent\/|v3\/(?:cluster|maintenance|health|version)|debug|security|$)/,
  "It describes the servers at this moment": /^\/(?:cluster\/(?!attention)|backup|datacenters|link|v1\/operator)/,
  "It is a probe, a stream or a file": /^\/(?:health(?:\/live|\/ready)?$|watch|swagger|v3\/watch)|snapshot|observe/,
  "It starts a login": /oidc\/(?:auth-url|device)|dry-run|authenticate/,
};

export const READ_ROUTES = ROUTES.filter(
  ({ mayWrite, path }) => !mayWrite && !Object.values(NOT_COMPARED).some((pattern) => pattern.test(path)),
);

/** The reads of rows that a client agent answers itself. It gets drawn reads of any kind. */
const AT_CLIENT = /^DNS|^GET \/(?:services|v1\/health|v1\/catalog)/;
/** Fields that tell the time, or which server has answered. */
const OWN_FIELDS = new Set(["request_id", "member_id", "raft_term", "TTL", "expires"]);
/** The part of a route's body that follows from the state. */
const PARTS: Readonly<Record<string, (body, text: string, world: World) => unknown>> = {
  "/metrics": (_body, text) => text.split("\n").filter((line) => line.startsWith("konsul_service_unhealthy")),
  "/kv/": (body, _text, world) => (body.at === undefined ? body : pageOfPast(body, world)),
  "/v3/kv/rangestream": (_body, text) =>
    text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  "/cluster/attention": ({ incidents, items }) => [incidents, items?.filter(({ before }) => before)],
};

/** A random request of a route. */
export function drawRead(world: World, random: Prng, route): Read {
  const generator = new Generator(random.fork(), "web/", world);
  // A time that is relative to now moves between two reads.
  const all = [...generator.plain(route), ...generator.combined(route, true)].filter(
    ({ path }) => !/=1[sh]\b/.test(path),
  );
  // A stream declares no response for gRPC.
  const { path, body, grpc } = random.pick(all.filter((one) => one.grpc === undefined || route.etcd.response));
  const token = random.between(0, world.tokens.length);
  if (grpc === undefined) return httpRead(world, token, `${route.method} ${path}`, body);
  const { request, response } = route.etcd;
  return grpcRead(
    world,
    token,
    { method: grpc, messages: [request, response] },
    decode(request, takeMessages(body, Infinity).messages[0]),
  );
}

export function drawDnsRead(random: Prng): Read {
  const service = random.pick(SERVICE_NAMES);
  const names = [`${service}.service`, `v2.${service}.service`, `_${service}._tag.service`, `${service}.query`];
  const others = [`${random.pick(NODE_NAMES)}.node`, "far.query", "n1.node.east", "consul.service"];
  return dnsRead(random.pick([...names, ...others]), random.pick(["A", "SRV", "ANY", "TXT"]));
}

/** Reads as `rows.ts` writes them, once for each token. */
export function readsOf(world: World, lines: readonly string[]): Read[] {
  return [...new Set(lines)].flatMap((line) =>
    readsOfLine(world, line).map((read) => ({ ...read, isForServers: !AT_CLIENT.test(line) })),
  );
}

function readsOfLine(world: World, written: string): Read[] {
  const mark = world.indexes.at(-1);
  const line = written.replace("$MARK", mark).replace("$PAST", mark - 1);
  const [kind, name, argument] = line.split(" ");
  if (kind === "DNS") return [dnsRead(name, argument)];
  return world.tokens.map((_, token) => {
    if (kind === "WATCH") return watchRead(world, token, { ...under(name), start_revision: Number(argument) });
    if (kind !== "RANGE" && kind !== "NAMES") return httpRead(world, token, line);
    const range = { ...under(name), revision: Number(argument), keys_only: kind === "NAMES" };
    return grpcRead(world, token, { method: "KV/Range", messages: [M.RangeRequest, M.RangeResponse] }, range);
  });
}

function httpRead(world: World, token: number, request: string, body?: string): Read {
  const [path] = request.split(" ")[1].split("?");
  const headers = {
    authorization: `Bearer ${world.tokens[token]}`,
    ...(body && { "content-type": "application/json" }),
  };
  const send = async (agent) => {
    const response = await call(path.startsWith("/v3/") ? agent.etcd : agent.url, request, body, headers);
    const whole = response.body ?? response.text;
    const part = response.status === 200 ? (PARTS[path]?.(whole, response.text, world) ?? whole) : whole;
    // A query's instances are in random order.
    part?.Nodes?.sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
    return textOf([response.status, response.headers.get("x-consul-results-filtered-by-acls"), part]);
  };
  return { name: `${request} ${body ?? ""} with token ${token}`, send, isForServers: path === "/metrics" };
}

/** The history lacks two things that a kept state has: excluded values, and the indexes of keys that a restore has left equal. */
function pageOfPast(page, { restoredAt }: World) {
  const entries = page.entries?.filter(({ key }) => key !== EXCLUDED_KEY);
  const unknown = page.at < restoredAt ? { modify_index: 0, create_index: 0 } : {};
  return { ...page, entries: entries?.map((entry) => ({ ...entry, ...unknown })) };
}

function grpcRead({ tokens }: World, token: number, { method, messages }, request): Read {
  const send = async (agent) => {
    const client = connect(agent.etcd, tokens[token]);
    return textOf(await client.ask(method, messages, request).finally(client.close));
  };
  return { name: `${method} ${textOf(request)} with token ${token}`, send };
}

/** The past events of an etcd watch. Progress is reported once they are all sent. */
function watchRead({ tokens }: World, token: number, request): Read {
  const send = async (agent) => {
    const client = connect(agent.etcd, tokens[token]);
    const { promise, resolve } = Promise.withResolvers();
    const events = [];
    const stream = client.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (response) => {
      events.push(...response.events);
      if (response.canceled) resolve({ reason: response.cancel_reason, isCompacted: response.compact_revision > 0 });
      else if (response.created) stream.send({ progress_request: {} });
      else if (response.events.length === 0) resolve(events);
    });
    stream.send({ create_request: request });
    const ended = stream.ended.then((trailers) => trailers["grpc-status"]);
    return textOf(await Promise.race([promise, ended]).finally(client.close));
  };
  return { name: `Watch/Watch ${textOf(request)} with token ${token}`, send };
}

function dnsRead(name: string, type: string): Read {
  const send = async (agent) => {
    const { code, answer } = await askDns({ name: `${name}.consul`, type, edns: 4096 }, agent.dns);
    return textOf([code, ...answer.toSorted()]);
  };
  return { name: `DNS ${name} ${type}`, send };
}

function textOf(value): string {
  return JSON.stringify(value, function (name, part) {
    if (this[name] instanceof Uint8Array) return Buffer.from(this[name]).toString();
    if (OWN_FIELDS.has(name)) return typeof part;
    // Each server's history begins at its own time.
    if (name === "message") return String(part).replaceAll(/\d{4}-\S+Z/g, "TIME");
    return typeof part === "bigint" ? String(part) : part;
  });
}
