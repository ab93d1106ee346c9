import type { IncomingMessage, ServerResponse } from "node:http";
import type { App } from "../http/index.ts";
import { MESSAGE_BYTES_MAX } from "./body.ts";
import { readAll, sendAll } from "./flow.ts";

/** In JSON, bytes take a third more. */
const BODY_BYTES_MAX = MESSAGE_BYTES_MAX * 2;
/** Other APIs have these paths, too. */
const OWN_PATHS: Readonly<Record<string, string>> = { "/version": "/v3/version", "/health": "/v3/health" };

/** Answers a request in JSON, by the application that answers all. */
export async function answerWeb(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  fetch: (...asked: Parameters<App["fetch"]>) => Promise<Response>,
): Promise<void> {
  const gone = new AbortController();
  outgoing.on("close", () => gone.abort()).on("error", () => gone.abort());
  const { method = "GET", url = "/", headers } = incoming;
  const path = OWN_PATHS[url] ?? url;
  const body = await readAll(incoming, BODY_BYTES_MAX);
  const refusal = !path.startsWith("/v3/") ? 404 : body === undefined ? 413 : undefined;
  if (refusal !== undefined) return void outgoing.writeHead(refusal, { connection: "close" }).end();
  const given = new Headers();
  for (const [name, value] of Object.entries(headers)) if (typeof value === "string") given.set(name, value);
  const sent = method === "GET" || method === "HEAD" ? {} : { body: body ?? null };
  const request = new Request(`http://${headers.host ?? "localhost"}${path}`, {
    method,
    headers: given,
    signal: gone.signal,
    ...sent,
  });
  const address = incoming.socket.remoteAddress ?? "";
  const response = await fetch(request, { requestIP: () => ({ address }) });
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  if (response.body === null) outgoing.end();
  else await sendAll(response.body, outgoing);
}
