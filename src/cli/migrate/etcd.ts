import { isUtf8 } from "node:buffer";
import { isObject } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { EtcdConnection } from "./etcd-connection.ts";
import { copyKeys, type CopiedKeys, type KeysToCopy } from "./keys.ts";
import { nameLeftInEtcd } from "./left-in-etcd.ts";
import { addDifference, type Run } from "./run.ts";
import type { Pair } from "./read-keys.ts";

interface EtcdPair {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
}

const PAGE = 1000;
const ZERO = "AA==";
/** etcd's revision still rises after the last copy, for example when leases expire. */
const REVISION_MARGIN = 1_000_000;

/** Copies the keys of a running etcd, at revisions above etcd's own. @throws CommandFailed */
export async function copyFromEtcd(args: ParsedArgs, run: Run, etcd: EtcdConnection): Promise<CopiedKeys> {
  try {
    await etcd.open();
    const { header } = await etcd.range({ key: ZERO, count_only: true });
    const { cluster_id: id, revision = 0 } = isObject(header) ? header : {};
    await nameLeftInEtcd(run, etcd);
    const agent = new Client(args);
    await advanceRevision(agent, run, Number(revision));
    const source = { id: `etcd ${String(id)}`, revision: Number(revision) };
    const keys = new EtcdKeys(etcd, run, source.revision);
    return await copyKeys(run, {
      source,
      names: async () => keys.names(),
      pairs: async (names) => keys.pairs(names),
      // Only etcd's API takes values as large as etcd's.
      writeLarge: async ({ Key, Value }) => agent.json("POST", "/v3/kv/put", { key: base64Of(Key), value: Value }),
    });
  } finally {
    etcd.close();
  }
}

/** Otherwise a client that reconnects would resume its watches at a future revision, and get no events. */
async function advanceRevision(agent: Client, { differences }: Run, revision: number): Promise<void> {
  try {
    await agent.json("POST", `/cluster/advance-index?to=${revision + REVISION_MARGIN}`);
  } catch (cause) {
    if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    differences.push(
      `Revisions do not continue above etcd's, so restart every client after the switch, or its watches miss events. The cause: ${cause.message}`,
    );
  }
}

/** All keys at one revision, unless etcd compacts it meanwhile. */
class EtcdKeys implements Pick<KeysToCopy, "names" | "pairs"> {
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
    const [names, binary]: [string[], string[]] = [[], []];
    for (let [from, hasMore] = [ZERO, true]; hasMore;) {
      const { kvs, more } = await this.#range({ key: from, range_end: ZERO, limit: PAGE, keys_only: true });
      for (const { key } of pairsOf(kvs)) {
        const bytes = Buffer.from(key, "base64");
        (isUtf8(bytes) && !bytes.includes(0) ? names : binary).push(bytes.toString());
        from = Buffer.concat([bytes, Buffer.of(0)]).toString("base64");
      }
      hasMore = more === true;
    }
    addDifference(
      this.#run,
      binary,
      "{key was|keys were} not copied, because {it is|they are} not UTF-8 text without NUL bytes",
    );
    return names;
  }

  /** The lease is taken from here: etcd 3.7 omits it in a range with `keys_only`. */
  async pairs(names: readonly string[]): Promise<readonly Pair[]> {
    const found = names.map(async (name) => {
      const { kvs } = await this.#range({ key: base64Of(name) });
      return pairsOf(kvs).map(({ value = "", lease = "0" }): Pair => ({
        Key: name,
        Value: value,
        Flags: 0,
        expires: lease !== "0",
      }));
    });
    return (await Promise.all(found)).flat();
  }

  async #range(request: object): Promise<Readonly<Record<string, unknown>>> {
    const revision = this.#revision;
    try {
      return await this.#etcd.range({ ...request, revision });
    } catch (cause) {
      if (revision === 0 || !(cause instanceof CommandFailed) || !cause.message.includes("compacted")) throw cause;
      if (this.#revision !== 0)
        this.#run.differences.push(
          "etcd was written to and compacted during the copy: stop its writers and run the command again",
        );
      this.#revision = 0;
      return this.#range(request);
    }
  }
}

function base64Of(name: string): string {
  return Buffer.from(name).toString("base64");
}

function pairsOf(kvs: unknown): readonly EtcdPair[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- etcd's own response
  return Array.isArray(kvs) ? (kvs as readonly EtcdPair[]) : [];
}
