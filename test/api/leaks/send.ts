// Sends a request, over HTTP or gRPC, and collects all bytes of its response as text.
import type { ClientHttp2Session } from "node:http2";
import type { Planter } from "./planted.ts";
import type { Generated } from "./requests.ts";

export interface Exchange {
  readonly request: Generated;
  /** 0: no response yet. For gRPC, the HTTP status that corresponds to its code. */
  status: number;
  /** Headers, body and trailers so far. */
  text: string;
  /** The response has no end of its own. */
  isStream: boolean;
  /** Resolves when the response has begun. */
  readonly begun: Promise<void>;
  readonly ended: Promise<void>;
  readonly abort: () => void;
}

const AT_ONCE = 32;
/** Calls that stay open are read for so long before and after a change. No assertion depends on what arrives then. */
const LISTEN_MS = 30;
/** Unknown is what elections answer with. */
const STATUS_OF_CODE = { 0: 200, 7: 403, 13: 500, 16: 401 };

/** Sends the requests of one route, and has the data change while streams and waiting calls are open. */
export async function sendAll(planter: Planter, route, requests, send): Promise<Exchange[]> {
  const all: Exchange[] = [];
  for (let at = 0; at < requests.length; at += AT_ONCE) {
    const sent: Exchange[] = requests.slice(at, at + AT_ONCE).map(send);
    const ended = Promise.all(sent.map((one) => one.ended)).then(() => true);
    const listen = async () => Promise.race([ended, Bun.sleep(LISTEN_MS)]);
    // A lock or an observer may send nothing before the change. A watch must be open by then.
    if (!route.staysOpen || route.path.endsWith("/watch")) await Promise.all(sent.map(({ begun }) => begun));
    if ((route.staysOpen || sent.some(({ isStream }) => isStream)) && (await listen()) !== true) {
      await planter.keys();
      await listen();
      for (const { abort } of sent) abort();
    }
    await ended;
    all.push(...sent);
  }
  if (route.mayWrite && all.some(({ status }) => status === 200)) await planter.repair();
  return all;
}

export function sendHttp(url: string, method: string, request: Generated, secret: string): Exchange {
  const [controller, begun] = [new AbortController(), Promise.withResolvers<void>()];
  const headers = {
    ...(secret === "" ? {} : { authorization: `Bearer ${secret}` }),
    ...(request.body === undefined || /^\/kv(?!\/txn)/.test(request.path)
      ? {}
      : { "content-type": "application/json" }),
  };
  const exchange = {
    request,
    status: 0,
    text: "",
    isStream: false,
    begun: begun.promise,
    abort: () => controller.abort(),
  };
  const read = async () => {
    const response = await fetch(url + request.path, {
      method,
      headers,
      body: request.body,
      signal: controller.signal,
    });
    exchange.status = response.status;
    exchange.text = JSON.stringify([...response.headers]);
    exchange.isStream = response.headers.get("content-type")?.includes("event-stream") === true;
    begun.resolve();
    for await (const part of response.body ?? []) exchange.text += Buffer.from(part).toString("latin1");
  };
  const ended = read()
    .catch((cause) => {
      // A response that breaks off is a failure of the server.
      if (!controller.signal.aborted) [exchange.status, exchange.text] = [500, `${exchange.text} ${cause}`];
    })
    .finally(begun.resolve);
  return Object.assign(exchange, { ended });
}

export function sendGrpc(session: ClientHttp2Session, request: Generated, token: string): Exchange {
  const service = request.grpc.startsWith("Lock/")
    ? "v3lockpb"
    : request.grpc.startsWith("Election/")
      ? "v3electionpb"
      : "etcdserverpb";
  const stream = session.request({
    ":method": "POST",
    ":path": `/${service}.${request.grpc}`,
    "content-type": "application/grpc",
    te: "trailers",
    ...(token === "" ? {} : { token }),
  });
  const [begun, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const exchange = {
    request,
    status: 0,
    text: "",
    isStream: false,
    begun: begun.promise,
    ended: ended.promise,
    abort: () => stream.close(),
  };
  const note = (headers) => {
    exchange.status = STATUS_OF_CODE[headers["grpc-status"] ?? 0] ?? 400;
    exchange.text += JSON.stringify(headers);
    begun.resolve();
  };
  stream
    .on("response", note)
    .on("trailers", note)
    .on("error", () => undefined);
  stream.on("data", (part) => (exchange.text += part.toString("latin1")));
  stream.on("close", () => [begun, ended].map(({ resolve }) => resolve()));
  stream.end(request.body);
  return exchange;
}
