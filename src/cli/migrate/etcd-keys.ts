import { keyBytes, keyText } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";
import type { EtcdConnection, Json } from "./etcd-connection.ts";
import type { Run } from "./run.ts";

/** A key as etcd's API has it, in etcd or in Konsul. */
export interface EtcdKey {
  /** The text form of its bytes. */
  readonly name: string;
  /** In base64. */
  readonly value: string;
  /** In decimal, as it has 64 bits. */
  readonly lease: string;
  readonly created: number;
  readonly modified: number;
  readonly version: number;
}

export const NO_LEASE = "0";
/** As a key and as the end of a range, it selects all keys. */
export const ZERO = "AA==";
const PAGE = 1000;

/** All keys of etcd at one revision, unless etcd compacts it meanwhile. */
export class EtcdKeys {
  readonly #etcd: EtcdConnection;
  readonly #run: Run;
  /** 0: the current one. */
  #revision: number;

  constructor(etcd: EtcdConnection, run: Run, revision: number) {
    this.#etcd = etcd;
    this.#run = run;
    this.#revision = revision;
  }

  async names(): Promise<readonly string[]> {
    return namesIn(async (request) => this.#range(request));
  }

  /** Both ends are included. The leases come from here: etcd 3.7 omits them in a range with `keys_only`. */
  async between(first: string, last: string): Promise<readonly EtcdKey[]> {
    return keysOf(await this.#range({ key: base64Of(first), range_end: after(last) }));
  }

  async current(name: string): Promise<EtcdKey | undefined> {
    return keysOf(await this.#etcd.range({ key: base64Of(name) }))[0];
  }

  async #range(request: object): Promise<Json> {
    const revision = this.#revision;
    try {
      return await this.#etcd.range({ ...request, revision });
    } catch (cause) {
      // etcd has one code for compacted and future revisions, so its message decides.
      if (revision === 0 || !(cause instanceof CommandFailed) || !cause.message.includes("compacted")) throw cause;
      this.#run.differences.push(
        "etcd was written to and compacted during the copy: stop its writers and run the command again",
      );
      this.#revision = 0;
      return this.#range(request);
    }
  }
}

/** In the order of their bytes. */
export async function namesIn(range: (request: object) => Promise<Json>): Promise<readonly string[]> {
  const names: string[] = [];
  for (let from = ZERO; ; from = after(names.at(-1) ?? "")) {
    const page = await range({ key: from, range_end: ZERO, limit: PAGE, keys_only: true });
    names.push(...keysOf(page).map(({ name }) => name));
    if (page["more"] !== true) return names;
  }
}

/** Those of a range's response. */
export function keysOf({ kvs }: Json): readonly EtcdKey[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the JSON of etcd's API has all of these as text
  const pairs = Array.isArray(kvs) ? (kvs as readonly Readonly<Record<string, string | undefined>>[]) : [];
  return pairs.map(({ key = "", value = "", lease = NO_LEASE, create_revision, mod_revision, version }) => ({
    name: keyText(Buffer.from(key, "base64")),
    value,
    lease,
    created: Number(create_revision),
    modified: Number(mod_revision),
    version: Number(version),
  }));
}

export function base64Of(name: string): string {
  return Buffer.from(keyBytes(name)).toString("base64");
}

function after(name: string): string {
  return Buffer.concat([keyBytes(name), Buffer.of(0)]).toString("base64");
}
