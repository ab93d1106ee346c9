import { TOKEN_SOURCE_HEADER } from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import { standardError } from "../../../disk/index.ts";
import { ConsulClient } from "../../index.ts";
import type { FileWatch, HttpHandler } from "./watch-definitions.ts";
import { retriedRequest } from "../watch-request.ts";
import { watchUpdates, runHandler, type WatchUpdate } from "../watch-types.ts";
import type { LocalApi } from "./local-api.ts";

const SHOWN = 200;

/** Runs the watches of configuration files. */
export class FileWatches {
  readonly #api: LocalApi;
  /** Stops each watch, by its key. */
  #running: ReadonlyMap<string, () => void> = new Map();

  constructor(api: LocalApi) {
    this.#api = api;
  }

  /** Starts new watches and stops removed ones. `token` is for those without their own. */
  apply(watches: readonly FileWatch[], token: string | undefined): void {
    const known = this.#running;
    this.#running = new Map(
      watches.map((one) => {
        const own = one.token ?? token ?? this.#api.bootstrapToken;
        const key = JSON.stringify([one.key, own]);
        return [key, known.get(key) ?? this.#begin(one, own)] as const;
      }),
    );
    for (const [key, end] of known) if (!this.#running.has(key)) end();
  }

  #begin(one: FileWatch, token: string): () => void {
    let hasEnded = false;
    const target = this.#api.target(token, one.query);
    // The agent's own token is not sent to another datacenter.
    const source = one.token === undefined ? { [TOKEN_SOURCE_HEADER]: "agent" } : {};
    const client = new ConsulClient({ ...target, headers: { ...target.headers, ...source } });
    void follow(one, client, () => hasEnded);
    return () => {
      hasEnded = true;
    };
  }
}

async function follow({ watch, handler, at }: FileWatch, client: ConsulClient, hasEnded: () => boolean): Promise<void> {
  let lastError = "";
  const report = (cause: unknown): void => {
    const message = messageOf(cause);
    if (message !== lastError) standardError.writeLine(`==> ${at}: ${message}`);
    lastError = message;
  };
  const updates = watchUpdates(watch, retriedRequest(client, { report, needsAgentAtStart: false }));
  for await (const one of updates) {
    if (hasEnded()) return;
    try {
      if (handler.kind === "http") await post(handler, one);
      else {
        const code = await runHandler(handler.line, one);
        if (code !== 0) throw new Error(`its handler ended with ${code}`);
      }
      lastError = "";
    } catch (cause) {
      report(cause);
    }
  }
}

/** @throws Error if the HTTP handler fails */
async function post(
  { url, method, headers, timeoutMs, isCertificateChecked }: HttpHandler,
  { data, index }: WatchUpdate,
): Promise<void> {
  const response = await fetch(url, {
    method,
    headers: [["Content-Type", "application/json"], ["X-Consul-Index", index], ...headers.map((one) => [...one])],
    body: data,
    signal: AbortSignal.timeout(timeoutMs),
    tls: { rejectUnauthorized: isCertificateChecked },
  });
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${(await response.text()).slice(0, SHOWN)}`);
}
