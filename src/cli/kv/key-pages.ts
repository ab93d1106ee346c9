import { toFields, toStored, type Fields, type Stored } from "../../bulk/entry.ts";
import { keyPages } from "../../client/index.ts";
import { withCommandErrors, type Client } from "../agent-api/client.ts";

/** Reads lists of keys page by page. All pages of a list show one point in time. */
export class KeyPages {
  readonly #client: Client;
  readonly #at: string | undefined;

  /** `at`: the keys as they were then. */
  constructor(client: Client, { at }: { readonly at?: string | undefined } = {}) {
    this.#client = client;
    this.#at = at;
  }

  /** The entries of each page, or with `keys` its names; `limit` in all. @throws CommandFailed */
  async *all(parameters: Readonly<Record<string, string>>, limit = Infinity): AsyncGenerator<readonly unknown[]> {
    let policy = this.#client.retryPolicy();
    const query = { parameters, at: this.#at, limit };
    const pages = keyPages(this.#client.transport, { ...query, shouldRetry: (error) => policy(error) });
    for await (const { entries, keys } of withCommandErrors(pages)) {
      yield entries ?? keys ?? [];
      policy = this.#client.retryPolicy();
    }
  }
}

/** The keys under a prefix as the API lists them, with every acknowledged write. @throws CommandFailed */
export async function* currentKeys(client: Client, prefix: string, limit?: number): AsyncGenerator<Fields> {
  for await (const page of new KeyPages(client).all({ prefix, consistent: "true" }, limit)) yield* page.map(toFields);
}

export async function* storedKeys(client: Client, prefix: string, limit?: number): AsyncGenerator<Stored> {
  for await (const fields of currentKeys(client, prefix, limit)) yield toStored(fields);
}
