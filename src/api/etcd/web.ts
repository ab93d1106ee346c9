// One request by HTTP/2 on etcd's port that is not gRPC.
import { encodeHeaders, type Http2Stream } from "../../http2/index.ts";
import { fullResponse, type ApiResponse } from "../http/index.ts";
import type { Client } from "./client.ts";
import { bodyTooLarge, overLimit, toRefusal, type EtcdError } from "./errors.ts";
import { serve } from "./exchange.ts";
import { sendToStream } from "./flow.ts";

const DISCARDED_BYTES_MAX = 64 * 1024 * 1024;

/** HTTP/2 forbids them. */
const CONNECTION_HEADERS = new Set(["connection", "keep-alive", "transfer-encoding"]);

export async function serveHttp2(stream: Http2Stream, client: Client): Promise<void> {
  const abort = new AbortController();
  const { method, path: target, authority: host = stream.header("host"), fields, contentLength } = stream.head;
  const headers = new Headers(host === undefined ? {} : { host });
  for (const { name, value } of fields) if (!name.startsWith(":") && name !== "host") headers.append(name, value);
  let state: "new" | "reading" | "running" | "refused" = "new";
  stream.onCancel = () => abort.abort();
  stream.onEvict = (rejection) => {
    if (state !== "reading") return;
    state = "refused";
    refuse(stream, toRefusal(rejection));
    abort.abort();
  };
  const readBody = async (bytesMax: number): Promise<Uint8Array<ArrayBuffer>> => {
    state = "reading";
    await stream.body.untilUnread(Math.min(contentLength ?? bytesMax, bytesMax) + 1);
    if (abort.signal.aborted) throw new DOMException("The request was cancelled", "AbortError");
    state = "running";
    if (stream.body.unread.length > bytesMax) throw bodyTooLarge(bytesMax);
    const body = stream.body.consume(Infinity);
    stream.keep(body.length);
    return body;
  };
  const send = async (given: ApiResponse): Promise<void> => {
    if (state === "refused") return;
    const response = fullResponse(given);
    stream.keep(0);
    const sent = [...response.headers].filter(([name]) => !CONNECTION_HEADERS.has(name));
    stream.respond(encodeHeaders([[":status", String(response.status)], ...sent]));
    if (method === "HEAD") await response.body?.cancel();
    else if (response.body !== null) await sendToStream(response.body, stream, abort.signal);
    await discardBody(stream);
    stream.end();
  };
  const setKind = (kind: Http2Stream["kind"]): void => void (stream.kind = kind);
  await serve({ method, host, target, headers, abort, readBody, setKind, send }, client);
}

export function refuseHttp2(stream: Http2Stream, reason: string): void {
  refuse(stream, overLimit(reason));
}

/** Without a body, which a client that opens no window would never get. */
function refuse(stream: Http2Stream, { status, message }: EtcdError): void {
  stream.end(
    encodeHeaders([
      [":status", String(status)],
      ["retry-after", "1"],
      ["x-konsul-reason", message],
    ]),
  );
}

/** curl reports an error instead of the response if its upload is interrupted, so a bounded amount is awaited. */
async function discardBody({ body }: Http2Stream): Promise<void> {
  for (let size = 0; !body.isEnded && size < DISCARDED_BYTES_MAX; size += body.consume(Infinity).length)
    await body.untilUnread(1);
}
