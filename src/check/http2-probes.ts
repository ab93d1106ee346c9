import type { ClientHttp2Session } from "node:http2";
import { isIP } from "node:net";
import { ByteReader, utf8 } from "../base/index.ts";
import type { CheckDefinition } from "../fsm/index.ts";
import { closedEarly, withConnection, withHttp2Session } from "./connection.ts";
import type { DialOptions } from "./dial.ts";
import type { ProbeResult } from "./probe-result.ts";
import { targetOf } from "./socket-probes.ts";

const SERVING = 1;
const STATES = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const STATUS_WORDS: Readonly<Record<string, string>> = {
  5: "it knows no such service",
  12: "it has no health service",
};

/** Passes when the server responds to an HTTP/2 ping. */
export async function probeH2Ping(definition: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  return within(definition, dialOptions, async (session) => {
    await new Promise<void>((resolve, reject) => {
      session.ping((error) => (error === null ? resolve() : reject(error)));
    });
    return { status: "passing", output: `HTTP2 ping ${definition.target}: Success` };
  });
}

/** Uses the gRPC health checking protocol. The target is HOST:PORT or HOST:PORT/SERVICE. */
export async function probeGrpc(definition: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  const { target } = definition;
  const at = target.indexOf("/");
  const service = at === -1 ? "" : target.slice(at + 1);
  return within(definition, dialOptions, async (session) => {
    const state = await ask(session, service);
    const name = STATES[state] ?? String(state);
    return { status: state === SERVING ? "passing" : "critical", output: `gRPC check ${target}: ${name}` };
  });
}

async function within(
  definition: CheckDefinition,
  dialOptions: DialOptions,
  talk: (session: ClientHttp2Session) => Promise<ProbeResult>,
): Promise<ProbeResult> {
  const { usesTls, tlsServerName } = definition;
  const target = { ...targetOf(definition), usesTls, protocols: ["h2"] };
  // The authority that the service's clients would send: proxies route by it.
  const host = isIP(target.host) === 6 ? `[${target.host}]` : target.host;
  const authority = usesTls && tlsServerName !== "" ? tlsServerName : `${host}:${target.port}`;
  const origin = `${usesTls ? "https" : "http"}://${authority}`;
  return withConnection(target, { definition, dialOptions }, async ({ socket }) =>
    withHttp2Session(socket, origin, talk),
  );
}

/** Returns an index into `STATES`. */
async function ask(session: ClientHttp2Session, service: string): Promise<number> {
  const stream = session.request({
    ":method": "POST",
    ":path": "/grpc.health.v1.Health/Check",
    "content-type": "application/grpc",
    "user-agent": "konsul-check",
    te: "trailers",
  });
  const parts: Uint8Array[] = [];
  const headers: Record<string, string | number | undefined> = {};
  await new Promise<void>((resolve, reject) => {
    // An error response has no message, and its status is in the headers instead of the trailers.
    for (const event of ["response", "trailers"] as const)
      stream.on(event, (some: typeof headers) => Object.assign(headers, some));
    stream.on("data", (part: Uint8Array) => parts.push(part));
    stream.on("error", reject);
    stream.on("end", resolve);
    stream.on("close", resolve);
    stream.end(requestFor(service));
  });
  const { ":status": code, "grpc-status": status = "0", "grpc-message": message = "" } = headers;
  if (code === undefined) throw closedEarly();
  if (code !== 200) throw new Error(`its answer is no gRPC: HTTP status ${code}`);
  if (status !== "0") throw new Error(`gRPC status ${status}: ${STATUS_WORDS[status] ?? message}`);
  return stateIn(new Uint8Array(Buffer.concat(parts)));
}

/** A gRPC frame: the compression flag, the length, and a message whose only field is the service name. */
function requestFor(service: string): Uint8Array {
  const name = utf8(service);
  // The length as a protobuf varint.
  const length = name.length < 128 ? [name.length] : [(name.length & 127) | 128, name.length >> 7];
  const message = name.length === 0 ? [] : [0x0a, ...length, ...name];
  return Uint8Array.of(0, 0, 0, message.length >> 8, message.length & 255, ...message);
}

/** Without a field the state is 0. */
function stateIn(answer: Uint8Array): number {
  const reader = new ByteReader(answer, Math.min(5, answer.length));
  return reader.remaining >= 2 && reader.u8() === 0x08 ? reader.u8() : 0;
}
