import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { frame } from "../../../src/api/etcd/body.ts";
import { RangeRequest } from "../../../src/api/etcd/messages.ts";
import { encode } from "../../../src/api/etcd/protobuf.ts";
import { until } from "../../until.ts";
import { QUERY, withLength } from "./dns-abuse.ts";

/** At a limit, a connection may be dropped before its request is read, and so may a datagram. Clients retry both. */
const ATTEMPTS_MAX = 5;
/** As long as the servers wait for their leader. */
const ATTEMPT_MS = 5000;
const PAUSE_MS = 100;

type Operation = (signal: AbortSignal) => Promise<unknown>;

export interface Addresses {
  /** The leader's ports, by setting. */
  readonly ports: Readonly<Record<string, number>>;
  /** It reaches the leader by the peer port. */
  readonly clientAgentUrl: string;
  readonly token: string;
}

/** Uses every port all the time, with a new connection for each request. */
export class SteadyClient {
  /** The operations that failed in every attempt. */
  readonly failures: string[] = [];
  readonly #counts = new Map<string, number>();
  #isStopped = false;

  constructor(addresses: Addresses) {
    for (const [name, operation] of Object.entries(operationsOn(addresses))) void this.#repeat(name, operation);
  }

  /** Resolves when each operation has begun and ended once more. */
  async untilServed(): Promise<void> {
    const before = new Map(this.#counts);
    const behind = (): string[] =>
      [...before.keys()].filter((name) => this.#countOf(name) < (before.get(name) ?? 0) + 2);
    await until("the well-behaved client is served", behind, { equals: [] });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #countOf(name: string): number {
    return this.#counts.get(name) ?? 0;
  }

  async #repeat(name: string, operation: Operation): Promise<void> {
    this.#counts.set(name, 0);
    const step = async (): Promise<boolean> => {
      const errors = await errorsOf(operation);
      if (errors.length === ATTEMPTS_MAX) this.failures.push(`${name}: ${errors.join("; ")}`);
      this.#counts.set(name, this.#countOf(name) + 1);
      return this.#isStopped;
    };
    await until("the client is stopped", step, { everyMs: PAUSE_MS, withinMs: 3_600_000 });
  }
}

/** Of the attempts before the first success. */
async function errorsOf(operation: Operation): Promise<string[]> {
  const errors: string[] = [];
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    try {
      await operation(AbortSignal.timeout(ATTEMPT_MS));
      break;
    } catch (cause) {
      errors.push(String(cause));
      await Bun.sleep(PAUSE_MS * 2 ** attempt);
    }
  }
  return errors;
}

function operationsOn({ ports, clientAgentUrl, token }: Addresses): Record<string, Operation> {
  const http =
    (method: string, url: string): Operation =>
    async (signal) => {
      const headers = { Authorization: `Bearer ${token}`, Connection: "close" };
      const response = await fetch(url, { method, headers, signal, ...(method === "PUT" ? { body: "1" } : {}) });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
    };
  return {
    "a health probe": http("GET", `http://127.0.0.1:${ports["port"]}/health/ready`),
    "a write": http("PUT", `http://127.0.0.1:${ports["port"]}/kv/steady`),
    "a consistent read in Consul's API": http(
      "GET",
      `http://127.0.0.1:${ports["consul.port"]}/v1/kv/steady?consistent`,
    ),
    "a write at a client agent": http("PUT", `${clientAgentUrl}/kv/steady`),
    "a read by gRPC": async (signal) => grpcRead(ports["etcd.port"], token, signal),
    "a DNS query over TCP": async (signal) => tcpQuery(ports["dns.port"], signal),
    "a DNS query over UDP": async (signal) => udpQuery(ports["dns.port"], signal),
  };
}

async function grpcRead(port: number, token: string, signal: AbortSignal): Promise<void> {
  const session = connectHttp2(`http://127.0.0.1:${port}`).on("error", () => undefined);
  try {
    const head = { ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc", token };
    const stream = session.request(head).on("error", () => undefined);
    stream.resume().end(frame(encode(RangeRequest, { key: Buffer.from("steady") })));
    let last: Record<string, unknown> = {};
    for (const event of ["response", "trailers"]) stream.on(event, (fields) => (last = fields));
    await once(stream, "close", { signal });
    if (last["grpc-status"] !== "0") throw new Error(JSON.stringify(last));
  } finally {
    session.destroy();
  }
}

async function tcpQuery(port: number, signal: AbortSignal): Promise<void> {
  const socket = connect(port, "127.0.0.1").on("error", () => undefined);
  try {
    socket.once("end", () => socket.destroy(new Error("closed without an answer"))).write(withLength(QUERY));
    await once(socket, "data", { signal });
  } finally {
    socket.destroy();
  }
}

async function udpQuery(port: number, signal: AbortSignal): Promise<void> {
  const socket = createSocket("udp4");
  // As a resolver does, since the kernel drops datagrams in a flood.
  const ask = (): void => socket.send(QUERY, port, "127.0.0.1");
  const timer = setInterval(ask, PAUSE_MS);
  try {
    ask();
    await once(socket, "message", { signal });
  } finally {
    clearInterval(timer);
    socket.close();
  }
}
