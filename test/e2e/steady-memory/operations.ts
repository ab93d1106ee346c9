// What applications do, in every API. Each operation uses new names, and leaves the state as it found it.
import { encode } from "dns-packet";
import * as M from "../../../src/api/etcd/messages.ts";
import { connect, key } from "../../api/etcd-client.ts";
import { until } from "../../until.ts";

export interface Target {
  readonly url: string;
  readonly etcd: string;
  readonly dnsPort: number;
  /** With all permissions. */
  readonly token: string;
  /** The same in the linked datacenter `west`. */
  readonly neighbourToken: string;
}

type Operation = (target: Target, name: string) => Promise<unknown>;

const OPERATION_MS_MAX = 30_000;
const TLS = { rejectUnauthorized: false };
const VALUE = "v".repeat(100);
const PUT = [M.PutRequest, M.PutResponse];

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  keys: async (at, name) => {
    await send(at, "PUT /kv/overwritten", name);
    await send(at, `PUT /kv/${name}/a?ttl=1h`, VALUE);
    await send(at, `PUT /v1/kv/${name}/b`, VALUE);
    await send(at, `GET /kv/${name}/a?consistent`);
    await send(at, `GET /v1/kv/${name}/?recurse`);
    await send(at, `DELETE /kv/${name}/?recurse`);
  },
  locks: async (at, name) => {
    const { ID } = await send(at, "PUT /v1/session/create", { Name: name, TTL: "1h", LockDelay: "1ms" });
    await send(at, `PUT /v1/kv/${name}?acquire=${ID}`, VALUE);
    await send(at, `PUT /v1/session/renew/${ID}`);
    await send(at, `PUT /v1/session/destroy/${ID}`);
    await send(at, `DELETE /kv/${name}`);
  },
  services: async (at, name) => {
    await send(at, "PUT /v1/agent/service/register", {
      Name: name,
      Tags: [name],
      Address: "127.0.0.7",
      Port: 80,
      Checks: [{ CheckID: name, TTL: "1h", DeregisterCriticalServiceAfter: "1h" }],
    });
    await send(at, `PUT /v1/agent/check/pass/${name}`);
    await send(at, `GET /v1/health/service/${name}?passing`);
    await lookUp(at, `${name}.service.consul`);
    await send(at, `PUT /v1/agent/service/deregister/${name}`);
  },
  nodes: async (at, name) => {
    await send(at, "PUT /v1/catalog/register", { Node: name, Address: "127.0.0.8", Service: { Service: "web" } });
    await lookUp(at, `${name}.node.consul`);
    await send(at, "PUT /v1/catalog/deregister", { Node: name });
  },
  tokens: async (at, name) => {
    await send(at, `PUT /acl/policies/${name}`, { rules: [{ resource: "kv", prefix: name, capabilities: ["read"] }] });
    await send(at, `PUT /acl/roles/${name}`, { policies: [name] });
    const { secret, accessor_id: accessor } = await send(at, "POST /acl/tokens", { roles: [name], ttl: "1h" });
    await send({ ...at, token: secret }, "GET /v1/agent/services");
    await send({ ...at, token: secret }, `GET /kv/${name}`, undefined, 404);
    await send(at, `DELETE /acl/tokens/${accessor}`);
    await send(at, `DELETE /acl/roles/${name}`);
    await send(at, `DELETE /acl/policies/${name}`);
  },
  watches: async (at, name) => {
    const { modify_index: index } = await send(at, `PUT /kv/${name}`, VALUE);
    const stream = await open(at, `GET /watch?key=${name}`);
    await Promise.all([send(at, `GET /v1/kv/${name}?index=${index}`, undefined, 404), send(at, `DELETE /kv/${name}`)]);
    for await (const chunk of stream.body) if (Buffer.from(chunk).includes("delete")) break;
  },
  datacenters: async (at, name) => {
    const there = { ...at, token: at.neighbourToken };
    const { modify_index: index } = await send(there, `PUT /kv/${name}?dc=west`, VALUE);
    const waiting = send(there, `GET /v1/kv/${name}?index=${index}&dc=west`, undefined, 404);
    await Promise.all([waiting, send(there, `DELETE /kv/${name}?dc=west`)]);
    await (await open(there, `GET /watch?key=${name}&dc=west`)).body.cancel();
    await send(at, `GET /v1/health/service/${name}?dc=west`);
    const { ID } = await send(at, "POST /v1/query", {
      Name: name,
      Service: { Service: name, Failover: { NearestN: 1 } },
    });
    await send(at, `GET /v1/query/${name}/execute`);
    for (const kind of ["query", "service.west"]) await lookUp(at, `${name}.${kind}.consul`);
    await send(at, `DELETE /v1/query/${ID}`);
  },
  mistakes: async (at, name) => {
    await send(at, `GET /${name}`, undefined, 404);
    await send({ ...at, token: name }, `GET /v1/kv/${name}`, undefined, 403);
    await lookUp(at, `no-${name}.service.consul`);
  },
  etcd: async ({ etcd, token }, name) => {
    const client = connect(etcd, token, TLS);
    using _ = { [Symbol.dispose]: client.close };
    const ask = async (method: string, messages: unknown[], value: object) => {
      const response = await client.ask(method, messages, value);
      if (response.code !== undefined) throw new Error(`${method}: ${response.message}`);
      return response;
    };
    const { ID } = await ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { TTL: 3600 });
    const { header } = await ask("KV/Put", PUT, { ...key(name), lease: ID });
    const [seen, renewed] = [Promise.withResolvers(), Promise.withResolvers()];
    client
      .stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], ({ events }) => events.length > 0 && seen.resolve())
      .send({ create_request: { ...key(name), start_revision: header.revision } });
    client.stream("Lease/LeaseKeepAlive", [M.LeaseIdMessage, M.LeaseKeepAliveResponse], renewed.resolve).send({ ID });
    await Promise.all([seen.promise, renewed.promise]);
    await ask("Lease/LeaseRevoke", [M.LeaseIdMessage, M.OnlyHeader], { ID });
  },
};

export async function send(at: Target, request: string, body?: unknown, status?: number) {
  const response = await open(at, request, body);
  const text = await response.text();
  if (status === undefined ? !response.ok : response.status !== status)
    throw new Error(`${request} at ${at.url}: ${response.status} ${text}`);
  return /^[[{]/.test(text) ? JSON.parse(text) : text;
}

async function open({ url, token }: Target, request: string, body?: unknown) {
  const [method, path] = request.split(" ");
  const isJson = typeof body === "object";
  return fetch(`${url}${path}`, {
    method,
    headers: {
      "x-consul-token": token,
      "x-konsul-token": token,
      "x-konsul-forward": "true",
      ...(isJson && { "content-type": "application/json" }),
    },
    ...(body !== undefined && { body: isJson ? JSON.stringify(body) : body }),
    tls: TLS,
  });
}

async function lookUp({ dnsPort: port }: Target, name: string) {
  const answered = Promise.withResolvers();
  const socket = await Bun.udpSocket({
    connect: { hostname: "127.0.0.1", port },
    socket: { data: () => answered.resolve() },
  });
  socket.send(encode({ type: "query", id: 1, questions: [{ type: "A", name }] }));
  await answered.promise;
  socket.close();
}

/** Runs each operation so many times at each target. One that fails, as on a busy machine, is repeated. */
export async function runMix(targets: readonly Target[], phase: string, rounds: number): Promise<void> {
  const runs = targets.flatMap((target, at) =>
    Object.entries(OPERATIONS).map(async ([kind, operation]) => {
      let serial = 0;
      const attempt = async () => outcomeOf(operation(target, `${phase}-${kind}-${at}-${serial++}`));
      for (let round = 0; round < rounds; round += 1)
        await until(`${kind} at ${target.url}`, attempt, { equals: "done", everyMs: 250 });
    }),
  );
  await Promise.all(runs);
}

/** A stream that was cut off, or a lost datagram, never gets its response. */
async function outcomeOf(operation: Promise<unknown>): Promise<string> {
  const late = Promise.withResolvers<string>();
  const timer = setTimeout(late.resolve, OPERATION_MS_MAX, "no response");
  const outcome = await Promise.race([operation.then(() => "done", String), late.promise]);
  clearTimeout(timer);
  return outcome;
}
