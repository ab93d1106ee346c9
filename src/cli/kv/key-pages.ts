import { parseExact } from "../../base/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import { CommandFailed } from "../failures.ts";

/** An agent forgets a moment that nobody has read for a minute. */
const KEEP_MS = 20_000;
const PAGE = 1000;

/**
 * Reads a list of keys page by page. All pages show the moment of the first one; an agent of release 0.1.0 gives each
 * page its own.
 */
export class KeyPages {
  readonly #client: Client;
  readonly #keepMs: number;
  /** Undefined: the agent shares no moments. */
  #at: string | undefined;
  /** The first page is the one of a moment of the past. */
  readonly #isPast: boolean;
  #keeping: Timer | undefined;

  /** `at`: the keys as they were then. */
  constructor(
    client: Client,
    { at, keepMs = KEEP_MS }: { readonly at?: string | undefined; readonly keepMs?: number } = {},
  ) {
    this.#client = client;
    this.#keepMs = keepMs;
    this.#isPast = at !== undefined;
    this.#at = at ?? "0";
  }

  /** The entries of each page, or with `keys` its names; `limit` in all. @throws CommandFailed */
  async *all(terms: Readonly<Record<string, string>>, limit = Infinity): AsyncGenerator<readonly unknown[]> {
    const query = new URLSearchParams(terms);
    try {
      for (let left = limit; left > 0;) {
        query.set("limit", String(Math.min(PAGE, left)));
        const { keys, entries = keys, next } = await this.read(new URLSearchParams(query));
        if (!Array.isArray(entries)) throw new CommandFailed("The agent answered without keys: is it a Konsul agent?");
        yield entries;
        if (typeof next !== "string") return;
        query.set("after", next);
        left -= entries.length;
      }
    } finally {
      clearInterval(this.#keeping);
    }
  }

  /** @throws CommandFailed */
  async read(query: URLSearchParams): Promise<Readonly<Record<string, unknown>>> {
    clearInterval(this.#keeping);
    const plain = `/kv/?${query.toString()}`;
    const isFirst = this.#at === "0";
    let answer = await this.#client.request(
      "GET",
      this.#at === undefined ? plain : `${plain}&at=${encodeURIComponent(this.#at)}`,
    );
    if (answer.status === 400 && isFirst) answer = await this.#client.request("GET", plain);
    if (answer.status >= 300) throw failure(answer);
    const page = toFields(parseExact(new TextDecoder().decode(answer.bytes)));
    this.#at = typeof page["at"] === "number" ? String(page["at"]) : undefined;
    if (this.#at !== undefined && !this.#isPast && typeof page["next"] === "string") this.#keep(query, this.#at);
    return page;
  }

  /** The next page may be asked for much later, as `less` takes output only while a person reads on. */
  #keep(query: URLSearchParams, at: string): void {
    const short = new URLSearchParams([...query, ["at", at]]);
    short.set("limit", "1");
    const ask = (): void => void this.#client.attempt("GET", `/kv/?${short.toString()}`).catch(() => undefined);
    this.#keeping = setInterval(ask, this.#keepMs);
    this.#keeping.unref();
  }
}
