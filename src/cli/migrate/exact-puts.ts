import { toFields } from "../agent-api/json-record.ts";
import type { ConsulClient } from "../consul-api/client.ts";
import { isCandidate, prefixOf } from "./candidates.ts";
import { base64Of, type EtcdKey } from "./etcd-keys.ts";
import { isUnchanged, keysOfTxn, type EtcdApiTarget, type KeyChange } from "./etcd-target.ts";

/** Konsul's candidates for some locks, at one revision. */
export interface LocksSeen {
  readonly prefixes: readonly string[];
  readonly candidates: readonly EtcdKey[];
  readonly revision: number;
}

/** Writes copies that keep etcd's `create_revision` and `version`. Each method throws CommandFailed. */
export class ExactPuts {
  readonly #api: EtcdApiTarget;

  /** A text says what the operator must do first. */
  static async open(to: ConsulClient, api: EtcdApiTarget): Promise<ExactPuts | string> {
    const { status } = await to.postToEtcdApi("kv/copy", "{}");
    if (status === 401 || status === 403) return "use a token with cluster:admin";
    // Any other failure may pass, so it is left to the writes.
    return new ExactPuts(api);
  }

  private constructor(api: EtcdApiTarget) {
    this.#api = api;
  }

  /** Reads the locks in which these changes take a place. */
  async readLocks(changes: readonly KeyChange[]): Promise<LocksSeen> {
    const prefixes = [...new Set(changes.filter(takesPlace).map(({ theirs }) => prefixOf(theirs.name)))];
    if (prefixes.length === 0) return { prefixes, candidates: [], revision: 0 };
    const success = prefixes.map((prefix) => ({ request_range: rangeOfLock(prefix) }));
    const response = await this.#api.call("kv/txn", { success });
    const revision = Number(toFields(response["header"])["revision"]);
    return { prefixes, candidates: keysOfTxn(response).filter(isCandidate), revision };
  }

  /** As `EtcdTarget.put`. It also writes nothing if a candidate has joined one of the locks since they were read. */
  async put(changes: readonly KeyChange[], { prefixes, revision }: LocksSeen): Promise<number | undefined> {
    const isOlder = { target: "MOD", result: "LESS", mod_revision: revision + 1 };
    const { succeeded, header } = await this.#api.call("kv/copy", {
      compare: [
        ...changes.map(({ theirs, own }) => isUnchanged(theirs.name, own?.modified ?? 0)),
        ...prefixes.map((prefix) => Object.assign(rangeOfLock(prefix), isOlder)),
      ],
      kvs: changes.map(({ theirs: { name, value, lease, created, version } }) => ({
        key: base64Of(name),
        value,
        lease,
        create_revision: created,
        version,
      })),
    });
    return succeeded === true ? Number(toFields(header)["revision"]) : undefined;
  }
}

/** Whether the write adds a candidate to the queue of a lock, or moves one. */
export function takesPlace({ theirs, own }: KeyChange): boolean {
  return isCandidate(theirs) && own?.created !== theirs.created;
}

/** The prefix ends with a slash, and "0" is the next character. */
function rangeOfLock(prefix: string): object {
  return { key: base64Of(prefix), range_end: base64Of(`${prefix.slice(0, -1)}0`) };
}
