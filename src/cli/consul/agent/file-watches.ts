import { messageOf } from "../../../base/index.ts";
import { ConsulClient, RETRY_MS, Unreachable } from "../../index.ts";
import { problem } from "../output.ts";
import type { FileWatch, HttpHandler } from "./watch-definitions.ts";
import { newsOf, runHandler, type News } from "../watched.ts";
import type { OwnApi } from "./own-api.ts";

/** Permissions are often granted after the servers start. */
const REFUSED_AGAIN_MS = 10_000;
const SHOWN = 200;

/** Runs the watches of configuration files. */
export class FileWatches {
  readonly #api: OwnApi;
  /** Stops each watch, by its key. */
  #running: ReadonlyMap<string, () => void> = new Map();

  constructor(api: OwnApi) {
    this.#api = api;
  }

  /** Starts new watches and stops removed ones. `token` is for those without their own. */
  apply(watches: readonly FileWatch[], token: string | undefined): void {
    const known = this.#running;
    this.#running = new Map(
      watches.map((one) => {
        const own = one.token ?? token ?? this.#api.firstToken;
        const key = JSON.stringify([one.key, own]);
        return [key, known.get(key) ?? this.#begin(one, own)] as const;
      }),
    );
    for (const [key, end] of known) if (!this.#running.has(key)) end();
  }

  #begin(one: FileWatch, token: string): () => void {
    let hasEnded = false;
    const client = new ConsulClient(this.#api.target(token, one.query));
    void follow(one, client, () => hasEnded);
    return () => {
      hasEnded = true;
    };
  }
}

async function follow({ watch, handler, at }: FileWatch, client: ConsulClient, hasEnded: () => boolean): Promise<void> {
  let told = "";
  const tell = (cause: unknown): void => {
    const message = messageOf(cause);
    if (message !== told) problem(`==> ${at}: ${message}`);
    told = message;
  };
  const news = newsOf(watch, async (path, query) => {
    try {
      return await client.request(path, { query, expected: [404] });
    } catch (cause) {
      // The agent has just started, or its cluster has no leader.
      if (cause instanceof Unreachable) await Bun.sleep(RETRY_MS);
      else {
        tell(cause);
        await Bun.sleep(REFUSED_AGAIN_MS);
      }
      return undefined;
    }
  });
  for await (const one of news) {
    if (hasEnded()) return;
    try {
      if (handler.kind === "http") await post(handler, one);
      else {
        const code = await runHandler(handler.line, one);
        if (code !== 0) throw new Error(`its handler ended with ${code}`);
      }
      told = "";
    } catch (cause) {
      tell(cause);
    }
  }
}

/** @throws Error if the HTTP handler fails */
async function post(
  { url, method, headers, timeoutMs, isCertificateChecked }: HttpHandler,
  { data, index }: News,
): Promise<void> {
  const answer = await fetch(url, {
    method,
    headers: [["Content-Type", "application/json"], ["X-Consul-Index", index], ...headers.map((one) => [...one])],
    body: data,
    signal: AbortSignal.timeout(timeoutMs),
    tls: { rejectUnauthorized: isCertificateChecked },
  });
  if (!answer.ok) throw new Error(`${url} returned ${answer.status}: ${(await answer.text()).slice(0, SHOWN)}`);
}
