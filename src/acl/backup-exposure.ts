import { setImmediate } from "node:timers/promises";
import { ANONYMOUS, type AclQueries } from "../fsm/index.ts";
import { tokenDetail } from "./consul-details.ts";
import { hasPermission } from "./native-permissions.ts";

const MANAGE_ACLS = { resource: "acl", capability: "admin", scope: { exact: "" } } as const;
const TAKE_BACKUPS = { resource: "cluster", capability: "backup", scope: { exact: "" } } as const;
const TOKENS_PER_TURN = 256;
const CHANGED_TOKENS_MAX = 10_000;

/** The accessor IDs of tokens that have not expired. Neither list is empty. */
interface Exposure {
  /** These manage ACLs, and a backup has their secrets. */
  readonly exposed: readonly string[];
  /** These can take a backup, but do not manage ACLs. */
  readonly readers: readonly string[];
}

/** Finds the tokens that could gain all permissions by reading another token's secret from a backup. */
export class BackupExposure {
  readonly #exposed: MatchingTokens;
  readonly #readers: MatchingTokens;

  constructor(acl: AclQueries) {
    const may = (accessor: string, need: typeof MANAGE_ACLS | typeof TAKE_BACKUPS): boolean => {
      const token = acl.identityOf(accessor);
      // The default policy allows no backup that has secrets.
      return token !== undefined && hasPermission(acl, token, { need, isAllowedByDefault: false });
    };
    this.#exposed = new MatchingTokens(
      acl,
      (id) => (tokenDetail(acl, id)?.secret ?? "") !== "" && may(id, MANAGE_ACLS),
    );
    this.#readers = new MatchingTokens(acl, (id) => may(id, TAKE_BACKUPS) && !may(id, MANAGE_ACLS));
  }

  async find(wallMs: number): Promise<Exposure | undefined> {
    const exposed = await this.#exposed.validAt(wallMs);
    const readers = exposed.length === 0 ? [] : await this.#readers.validAt(wallMs);
    return readers.length === 0 ? undefined : { exposed, readers };
  }
}

/** The tokens that pass a test. There may be many, so each is tested again only after a change that concerns it. */
class MatchingTokens {
  readonly #acl: AclQueries;
  readonly #isMatch: (accessor: string) => boolean;
  readonly #matches = new Set<string>();
  #scan: Promise<void> = Promise.resolve();
  /** The tokens to test. Undefined: all. */
  #changed: Set<string> | undefined;

  constructor(acl: AclQueries, isMatch: (accessor: string) => boolean) {
    this.#acl = acl;
    this.#isMatch = isMatch;
    acl.onChange((notice) => {
      const hasRoom = (this.#changed?.size ?? 0) < CHANGED_TOKENS_MAX;
      if (notice !== "all" && "token" in notice && hasRoom) this.#changed?.add(notice.token);
      else this.#changed = undefined;
    });
  }

  async validAt(wallMs: number): Promise<readonly string[]> {
    this.#scan = this.#scan.then(async () => this.#testChanged());
    await this.#scan;
    const isValid = (accessor: string): boolean => {
      const expiresAt = this.#acl.token(accessor)?.expiresAt ?? 0;
      return expiresAt === 0 || expiresAt > wallMs;
    };
    return [...this.#matches].filter(isValid).toSorted();
  }

  async #testChanged(): Promise<void> {
    const accessors = this.#changed ?? [ANONYMOUS, ...this.#matches, ...this.#acl.tokens().map(([id]) => id)];
    this.#changed = new Set();
    let count = 0;
    for (const accessor of accessors) {
      if (this.#isMatch(accessor)) this.#matches.add(accessor);
      else this.#matches.delete(accessor);
      if (++count % TOKENS_PER_TURN === 0) await setImmediate();
    }
  }
}
