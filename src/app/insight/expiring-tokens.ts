import type { Clock, LogIndex, Steps } from "../../base/index.ts";
import type { AclRows, AclTokenRow } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";

const HOUR_MS = 3_600_000;
/** A token of this age is reported this long before it expires. The history retains seven days by default. */
const NOTICES = [
  { ageMs: 24 * HOUR_MS, aheadMs: 12 * HOUR_MS },
  { ageMs: 6 * 24 * HOUR_MS, aheadMs: 7 * 24 * HOUR_MS },
] as const;
const HOURS_KEPT = 7 * 24;
/** A new token is never reported, so a write needs no scan. */
const SCAN_EVERY_MS = 10 * 60_000;
const KEPT_MAX = 100;

export interface ExpiringToken extends Pick<AclTokenRow, "description" | "expiresAt"> {
  readonly accessor: string;
}

interface ExpiringTokensOptions {
  readonly replica: Pick<Replica, "fsm" | "lists" | "hasCaughtUp">;
  readonly history: Pick<History, "indexAt"> | undefined;
  readonly clock: Pick<Clock, "wall">;
}

/** The long-lived tokens that expire soon. A token has no time of creation, so its age follows from its index. */
export class ExpiringTokens {
  readonly #options: ExpiringTokensOptions;
  /** The last index of each hour since 1970, for a server whose history is short or disabled. */
  readonly #indexByHour = new Map<number, LogIndex>();
  #notices: readonly { readonly createdUntil: LogIndex; readonly aheadMs: number }[] = [];
  #soonest: readonly ExpiringToken[] = [];
  #omittedCount = 0;
  #scannedAt = -Infinity;
  #isScanning = false;

  constructor(options: ExpiringTokensOptions) {
    this.#options = options;
  }

  /** The first to expire, and the number of all. Its cost does not depend on the number of tokens. */
  current(): { readonly soonest: readonly ExpiringToken[]; readonly count: number } {
    const soonest = this.#soonest.filter(({ accessor }) => this.find(accessor) !== undefined);
    return { soonest, count: soonest.length + this.#omittedCount };
  }

  /** Undefined: this token does not expire soon, or is short-lived. */
  find(accessor: string): ExpiringToken | undefined {
    const { acl } = this.#options.replica.fsm;
    const row = acl.token(accessor);
    return row && this.#expiring(acl, accessor, row);
  }

  /** Call this every few seconds. */
  async poll(): Promise<void> {
    const { replica, clock } = this.#options;
    // A scan of a state that is still loading would miss tokens until the next one.
    if (!replica.hasCaughtUp()) return;
    const now = clock.wall();
    const hour = Math.floor(now / HOUR_MS);
    this.#indexByHour.set(hour, replica.fsm.stateIndex);
    const isExhausted = this.#omittedCount > 0 && this.current().soonest.length === 0;
    if (this.#isScanning || (Math.abs(now - this.#scannedAt) < SCAN_EVERY_MS && !isExhausted)) return;
    this.#isScanning = true;
    this.#scannedAt = now;
    try {
      this.#notices = await Promise.all(
        NOTICES.map(async ({ ageMs, aheadMs }) => ({ createdUntil: await this.#indexAt(now - ageMs), aheadMs })),
      );
      // The newest of the old hours stays, as it may be the only one.
      const old = [...this.#indexByHour.keys()].filter((one) => one < hour - HOURS_KEPT);
      for (const one of old.slice(0, -1)) this.#indexByHour.delete(one);
      await replica.lists.run(this.#scan());
    } finally {
      this.#isScanning = false;
    }
  }

  /** An index that the state had reached at this time; 0: none is known. */
  async #indexAt(time: number): Promise<LogIndex> {
    const found = await this.#options.history?.indexAt(time).catch(() => undefined);
    const seen = [...this.#indexByHour].filter(([hour]) => (hour + 1) * HOUR_MS <= time).map(([, index]) => index);
    return Math.max(found?.index ?? 0, ...seen);
  }

  *#scan(): Steps {
    const rows = this.#options.replica.fsm.acl.moment();
    let soonest: ExpiringToken[] = [];
    let count = 0;
    for (const [accessor, row] of rows.tokens()) {
      const token = this.#expiring(rows, accessor, row);
      if (token !== undefined) {
        count += 1;
        if (soonest.push(token) === 2 * KEPT_MAX) soonest = firstToExpire(soonest);
      }
      yield;
    }
    this.#soonest = firstToExpire(soonest);
    this.#omittedCount = count - this.#soonest.length;
  }

  #expiring(rows: Pick<AclRows, "links">, accessor: string, row: AclTokenRow): ExpiringToken | undefined {
    const { description, expiresAt, createIndex } = row;
    const leftMs = expiresAt - this.#options.clock.wall();
    const isDue =
      leftMs > 0 && this.#notices.some(({ createdUntil, aheadMs }) => createIndex <= createdUntil && leftMs <= aheadMs);
    return isDue && rows.links(accessor).login === undefined ? { accessor, description, expiresAt } : undefined;
  }
}

function firstToExpire(tokens: readonly ExpiringToken[]): ExpiringToken[] {
  return tokens.toSorted((a, b) => a.expiresAt - b.expiresAt).slice(0, KEPT_MAX);
}
