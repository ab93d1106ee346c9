import { keyPath, requireBody, type ConsulClient } from "../consul-api/client.ts";
import { CommandFailed } from "../errors.ts";

export interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: number | string;
  readonly ModifyIndex?: number;
  readonly Session?: string;
  /** The source deletes it by itself. */
  readonly expires?: boolean;
}

/** The part of a key before the first character that a server may reject in a path. */
const PLAIN = /^[\w./-]*/;

/**
 * Reads keys by name. Consul rejects some names in a path, such as those with a space, but still returns them in
 * recursive reads.
 */
export class KeyReader {
  readonly #client: ConsulClient;
  /** Keys with such names, by the prefix that was read. */
  readonly #listed = new Map<string, ReadonlyMap<string, Pair>>();

  constructor(client: ConsulClient) {
    this.#client = client;
  }

  /** A key that was deleted meanwhile is missing. @throws CommandFailed */
  async pairs(names: readonly string[]): Promise<readonly Pair[]> {
    return (await Promise.all(names.map(async (name) => this.#pair(name)))).flat();
  }

  async #pair(name: string): Promise<readonly Pair[]> {
    try {
      const response = await this.#client.request(keyPath(name), { expected: [404] });
      const expires = response.headers.has("x-konsul-expires");
      return response.status === 404
        ? []
        : requireBody<readonly Pair[]>(response.value).map((pair) => ({ ...pair, expires }));
    } catch (cause) {
      const [start = ""] = PLAIN.exec(name) ?? [];
      if (!(cause instanceof CommandFailed) || start === name) throw cause;
      const pair = (await this.#list(start)).get(name);
      return pair === undefined ? [] : [pair];
    }
  }

  async #list(prefix: string): Promise<ReadonlyMap<string, Pair>> {
    const known = this.#listed.get(prefix);
    if (known !== undefined) return known;
    const response = await this.#client.request(keyPath(prefix), { query: { recurse: "" }, expected: [404] });
    const pairs = response.status === 404 ? [] : requireBody<readonly Pair[]>(response.value);
    const odd = new Map(pairs.filter(({ Key }) => PLAIN.exec(Key)?.[0] !== Key).map((pair) => [pair.Key, pair]));
    this.#listed.set(prefix, odd);
    return odd;
  }
}

export async function namesAt(client: ConsulClient): Promise<readonly string[]> {
  return (await listingOf(client)).names;
}

/** The names of all keys that the token may read, and the index of the last change to any key. */
export async function listingOf(
  client: ConsulClient,
): Promise<{ readonly names: readonly string[]; readonly index: number }> {
  const response = await client.request("kv/", { query: { keys: "" }, expected: [404] });
  const names = Array.isArray(response.value) ? response.value.filter((name) => typeof name === "string") : [];
  return { names, index: Number(response.headers.get("x-consul-index")) };
}
