import { join } from "node:path";
import { byteText, EMPTY_BYTES, utf8 } from "../../base/index.ts";
import { ANONYMOUS, type CopiedRow, type KonsulFsm } from "../../fsm/index.ts";
import { readAclState } from "../protocol/acl-state.ts";
import type { StartOptions } from "../start-options.ts";
import { FRESHER_MS, type Link } from "./link.ts";
import { StateFile } from "./state-file.ts";

const RESPONSE_MS_MAX = 2_000;
/** The number of recently used tokens that are cached. */
const CACHED_MAX = 1_000;
/** How many of them are persisted, for a restart without servers. */
const PERSISTED_MAX = 100;
/** How many are fetched at a time without a request that needs them. Thousands of agents do that. */
const REFRESHED_MAX = 4;
/** Unneeded rows are dropped when the number of rows has doubled, and is above this. */
const SWEPT_ROWS_MIN = 32;

export interface AclCacheOptions {
  /** Every state machine that authorises requests. */
  readonly states: readonly Pick<KonsulFsm, "acl" | "takeRows" | "stateIndex">[];
  readonly link: Pick<Link, "server">;
  /** Tells how new a state this agent has seen. */
  readonly catalog?: { readonly currentAt: number };
  /** The time until which a token that has just changed may be used although no server confirms it. */
  readonly graceEnd?: () => number;
  /** Without it, an agent that starts while no server is reachable rejects the heartbeats of its own services. */
  readonly file?: Pick<StateFile, "read" | "write">;
}

interface CachedToken {
  readonly accessor: string | undefined;
  /** It was fetched after its last change. */
  isCurrent: boolean;
  /** Set when it is first outdated. */
  graceEnd?: number | undefined;
}

interface Fetch {
  readonly secretHash: string;
  isKnown?: Promise<boolean | undefined>;
}

/** Caches the permissions of the tokens that this agent's clients use. Each token is fetched once. */
export class AclCache {
  readonly #options: AclCacheOptions;
  /** By secret hash, least recently fetched first. */
  readonly #known = new Map<string, CachedToken>();
  /** The servers' responses, oldest first. */
  readonly #responses = new Map<string, Uint8Array>();
  /** The requests in flight whose responses may still be used, oldest first. */
  readonly #fetches = new Set<Fetch>();
  /** Those that began after the token's last change, by secret hash. One change wakes many queries of the same token. */
  readonly #running = new Map<string, Fetch>();
  /** For each row that the states have taken, the one that deletes it. */
  readonly #deletions = new Map<string, CopiedRow>();
  /** The number of rows after the last sweep. */
  #neededCount = 0;

  constructor(options: AclCacheOptions) {
    this.#options = options;
    options.file?.read((fields) => {
      for (const [secretHash, text] of fields) {
        const answer = Buffer.from(String(text), "base64");
        // Throws if another release wrote a format that this one cannot read.
        this.#take(secretHash, readAclState(answer).rows, false);
        this.#responses.set(secretHash, answer);
      }
    });
  }

  /** Call this when these tokens have changed, or any may have. Without a server, the cached permissions stay valid. */
  invalidate(secretHashes?: readonly string[]): void {
    for (const secretHash of secretHashes ?? [...this.#known.keys(), ...this.#running.keys()]) {
      this.#running.delete(secretHash);
      const known = this.#known.get(secretHash);
      if (known === undefined) continue;
      known.isCurrent = false;
      known.graceEnd ??= this.#options.graceEnd?.();
    }
  }

  /** Whether the permissions of the anonymous token have ever been fetched. */
  get hasAnonymous(): boolean {
    return this.#responses.has("");
  }

  /**
   * Fetches a few of the tokens that may have changed. Otherwise a revoked token that nobody has used since would be
   * accepted again when the servers become unreachable.
   */
  refreshSome(): void {
    const outdated = this.#known.keys().filter((secretHash) => this.#known.get(secretHash)?.isCurrent === false);
    for (const secretHash of outdated.take(REFRESHED_MAX).toArray()) void this.resolve(secretHash);
  }

  /** Fetches a token's permissions if necessary, and returns whether they are known. Empty: the anonymous token. */
  async resolve(secretHash: string): Promise<boolean> {
    return (await this.lookUp(secretHash)) === true;
  }

  /** The same. Undefined: the token is not cached, and no server has said whether it exists. */
  async lookUp(secretHash: string): Promise<boolean | undefined> {
    if (this.#known.get(secretHash)?.isCurrent === true) return true;
    const fetch = this.#running.get(secretHash) ?? { secretHash };
    this.#running.set(secretHash, fetch);
    fetch.isKnown ??= this.#fetch(fetch).finally(() => this.#isLatest(fetch) && this.#running.delete(secretHash));
    return fetch.isKnown;
  }

  #isLatest(fetch: Fetch): boolean {
    return this.#running.get(fetch.secretHash) === fetch;
  }

  async #fetch(fetch: Fetch): Promise<boolean | undefined> {
    const { link, catalog } = this.#options;
    const { secretHash } = fetch;
    const body = secretHash === "" ? EMPTY_BYTES : utf8(secretHash);
    this.#fetches.add(fetch);
    const { server } = link;
    // A much older server than the last one would bring back revoked tokens.
    const isOlder = server?.isStale === true && server.currentAt + FRESHER_MS < (catalog?.currentAt ?? -Infinity);
    const outcome = isOlder ? undefined : await server?.call("rights", body, RESPONSE_MS_MAX);
    // A later request has been answered.
    if (!this.#fetches.has(fetch)) return this.#known.has(secretHash);
    // Tokens share policies and roles: a former server's version would replace that of a token that counts as current.
    if (outcome?.kind === "answer" && (link.server ?? server) !== server) {
      this.#fetches.delete(fetch);
      return this.#fetch(fetch);
    }
    if (outcome?.kind !== "answer" || outcome.body.length === 0) {
      this.#fetches.delete(fetch);
      // A fresh server that lacks a cached token has deleted it, even if no leader confirms that.
      if (outcome?.kind === "answer" && server?.isStale === false && this.#known.has(secretHash)) {
        this.#forget(secretHash);
        this.#persist(secretHash, undefined);
      }
      // The catalog's time stands still without a leader, so an outage does not end the grace period.
      const isOverdue = (catalog?.currentAt ?? 0) > (this.#known.get(secretHash)?.graceEnd ?? Infinity);
      return (this.#known.has(secretHash) && !isOverdue) || undefined;
    }
    // A late response to an older request, from another server, could bring back a revoked token.
    for (const older of this.#fetches) {
      if (older.secretHash === secretHash) this.#fetches.delete(older);
      if (older === fetch) break;
    }
    const { isKnown, rows } = readAclState(outcome.body);
    // The secret may belong to another token now.
    this.#forget(secretHash);
    // If the token was invalidated meanwhile, the next request fetches again.
    if (isKnown) this.#take(secretHash, rows, this.#isLatest(fetch));
    this.#persist(secretHash, isKnown ? outcome.body : undefined);
    this.#evict();
    return isKnown;
  }

  #evict(): void {
    for (const oldest of this.#known.keys()) {
      if (this.#known.size <= CACHED_MAX) break;
      // DNS always needs the anonymous token's permissions.
      if (oldest !== "") this.#forget(oldest);
    }
    if (this.#deletions.size > Math.max(SWEPT_ROWS_MIN, 2 * this.#neededCount)) this.#sweep();
  }

  /**
   * Drops the policies, roles and auth methods that no cached token has. It follows the rows as they are now: a role that
   * came with one token may have given another a policy, and that may deny something.
   */
  #sweep(): void {
    const { states } = this.#options;
    const accessors = [
      ANONYMOUS,
      ...this.#known.values().flatMap(({ accessor }) => (accessor === undefined ? [] : [accessor])),
    ];
    const needed = new Set(accessors.flatMap((accessor) => states[0]?.acl.rowsFor(accessor).map(nameOf) ?? []));
    const rows = [...this.#deletions].flatMap(([name, deletion]) => (needed.has(name) ? [] : [deletion]));
    for (const row of rows) this.#deletions.delete(nameOf(row));
    this.#neededCount = this.#deletions.size;
    for (const fsm of states) fsm.takeRows({ index: fsm.stateIndex, rows, isWhole: false });
  }

  #take(secretHash: string, rows: readonly CopiedRow[], isCurrent: boolean): void {
    const { states } = this.#options;
    for (const fsm of states) fsm.takeRows({ index: fsm.stateIndex, rows, isWhole: false });
    for (const row of rows) this.#deletions.set(nameOf(row), { ...row, row: undefined });
    this.#known.set(secretHash, { accessor: states[0]?.acl.identify(secretHash)?.accessor, isCurrent });
  }

  #persist(secretHash: string, answer: Uint8Array | undefined): void {
    this.#responses.delete(secretHash);
    if (answer !== undefined) this.#responses.set(secretHash, answer);
    const [oldest] = [...this.#responses.keys()].filter((one) => one !== "");
    if (this.#responses.size > PERSISTED_MAX && oldest !== undefined) this.#responses.delete(oldest);
    const fields = [...this.#responses].map(([hash, body]) => [hash, Buffer.from(body).toString("base64")] as const);
    this.#options.file?.write(Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1))));
  }

  /** Otherwise a deleted token would keep its permissions here. */
  #forget(secretHash: string): void {
    const accessor = this.#known.get(secretHash)?.accessor;
    this.#known.delete(secretHash);
    if (accessor === undefined) return;
    for (const fsm of this.#options.states) {
      // The accessor may belong to another token now.
      const isOwn = (fsm.acl.token(accessor)?.secretHash ?? secretHash) === secretHash;
      if (isOwn) fsm.takeRows({ index: fsm.stateIndex, rows: fsm.acl.rowsWithout(accessor), isWhole: false });
    }
  }
}

/** The file is durable if the agent stores its catalog, which is useless without it. */
export function permissionsFile({ config, isDev, logger }: StartOptions): StateFile {
  const warn = (why: string): void => logger.warn("Cannot persist the cached permissions", { why });
  return new StateFile(isDev ? undefined : join(config.dataDir, "rights.json"), warn, {
    isDurable: config.machine.catalogAgeMsMax > 0,
  });
}

function nameOf({ section, key }: CopiedRow): string {
  return `${section} ${byteText(key)}`;
}
