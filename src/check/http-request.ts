import { Agent, request as requestByHttp1, STATUS_CODES, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import type { CheckDefinition } from "../fsm/index.ts";
import { closedEarly, withConnection, withHttp2Session } from "./connection.ts";
import type { DialOptions } from "./dial.ts";
import { parseTarget } from "./target.ts";

export interface HttpResponse {
  readonly code: number;
  /** The reason phrase, such as `Not Found`. */
  readonly words: string;
  readonly location: string | undefined;
  /** The beginning of the body. */
  readonly body: string;
}

interface HttpRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly body: string;
  readonly outputBytesMax: number;
}

const HEAD_BYTES_MAX = 64 * 1024;
/** The longest wait for the body. The status has decided the result already. */
const BODY_MS_MAX = 1000;

/** Hop-by-hop headers. The HTTP client sets them itself, and HTTP/2 forbids most of them. */
const HOP_BY_HOP = new Set(
  "connection content-length keep-alive proxy-connection te trailer transfer-encoding upgrade".split(" "),
);

/**
 * Sends one request over a new connection. With TLS, ALPN selects the HTTP version. The runtime's `fetch` is not used:
 * it runs at most 256 requests at once, so targets that hang would delay all others. @throws Error
 */
export async function sendHttpRequest(definition: CheckDefinition, dialOptions: DialOptions): Promise<HttpResponse> {
  const { url, host, port } = parseTarget("http", definition.target) ?? {};
  if (url === undefined || host === undefined || port === undefined)
    throw new Error(`${definition.target} is no address of HTTP without a user`);
  const { method, body, outputBytesMax } = definition;
  const headers = headersOf(definition, url);
  const request = { url, method: method === "" ? "GET" : method, headers, body, outputBytesMax };
  const target = { host, port, usesTls: url.protocol === "https:", protocols: ["h2", "http/1.1"] };
  return withConnection(target, { definition, dialOptions }, async ({ socket, isHttp2 }) =>
    isHttp2 ? byHttp2(socket, request) : byHttp1(socket, request),
  );
}

/** Names are lowercase. A header with several values is sent several times. */
function headersOf({ headers: given }: CheckDefinition, url: URL): HttpRequest["headers"] {
  const named = given
    .map(([name, values]) => [name.toLowerCase(), values.length === 1 ? values.join() : values] as const)
    .filter(([name]) => !HOP_BY_HOP.has(name));
  return {
    accept: "text/plain, text/*, */*",
    "user-agent": "konsul-check",
    host: url.host,
    ...Object.fromEntries(named),
    // The output shows the beginning of the body, so it must be readable.
    "accept-encoding": "identity",
  };
}

async function byHttp1(
  socket: Socket,
  { url, method, headers, body, outputBytesMax }: HttpRequest,
): Promise<HttpResponse> {
  const agent = Object.assign(new Agent(), { createConnection: () => socket });
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    requestByHttp1(
      {
        agent,
        path: `${url.pathname}${url.search}`,
        method,
        headers: { ...headers, ...(body === "" ? {} : { "content-length": Buffer.byteLength(body) }) },
        // Old and embedded servers may not follow the standard, and can be healthy nevertheless.
        insecureHTTPParser: true,
        maxHeaderSize: HEAD_BYTES_MAX,
      },
      resolve,
    )
      .on("error", reject)
      .end(body);
  });
  const { statusCode: code = 0, statusMessage: words = "", headers: given } = answer;
  return { code, words, location: given.location, body: await beginningOf(answer, outputBytesMax) };
}

async function byHttp2(
  socket: Socket,
  { url, method, headers, body, outputBytesMax }: HttpRequest,
): Promise<HttpResponse> {
  const { host, ...others } = headers;
  return withHttp2Session(socket, url.origin, async (session) => {
    const path = `${url.pathname}${url.search}`;
    const stream = session.request({ ...others, ":authority": String(host), ":method": method, ":path": path });
    const answer = await new Promise<{ readonly ":status"?: number; readonly location?: string }>((resolve, reject) => {
      stream.on("response", resolve);
      stream.on("error", reject);
      stream.on("close", () => reject(closedEarly()));
      stream.end(body);
    });
    const { ":status": code = 0, location } = answer;
    return { code, words: STATUS_CODES[code] ?? "", location, body: await beginningOf(stream, outputBytesMax) };
  });
}

async function beginningOf(stream: Readable, bytesMax: number): Promise<string> {
  const parts: Uint8Array[] = [];
  let size = 0;
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, BODY_MS_MAX);
    const end = (): void => {
      clearTimeout(timer);
      resolve();
    };
    stream.on("data", (part: Uint8Array) => {
      parts.push(part);
      size += part.length;
      if (size >= bytesMax) end();
    });
    // The status has arrived and decides the result, so a broken body does not matter.
    for (const event of ["end", "error", "close"]) stream.on(event, end);
  });
  return new TextDecoder().decode(Buffer.concat(parts).subarray(0, bytesMax));
}
