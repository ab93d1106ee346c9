import { utf8, type LogIndex } from "../../base/index.ts";
import { readRecorded, RECORDED_TABLES, TIME_OF_DAY, type KonsulFsm } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Span } from "../past/leaderless.ts";

/** Cluster times before `until` had this offset from the time of day. */
interface Era {
  readonly until: number;
  readonly offset: number;
  /** When the next offset was written, in Unix ms. */
  readonly replacedAt: number;
}

const ERAS_MAX = 1000;

/**
 * Turns past cluster times into dates. Cluster time stands still without a leader, so the current offset would move
 * every earlier date forward with each election. The history has the earlier offsets.
 */
export class ClusterDates {
  readonly #fsm: KonsulFsm;
  readonly #history: History | undefined;
  /** Newest first. */
  #eras: readonly Era[] = [];
  /** The index of the newest offset that was read. */
  #readAt: LogIndex | undefined;

  constructor(fsm: KonsulFsm, history: History | undefined) {
    this.#fsm = fsm;
    this.#history = history;
  }

  /** In Unix ms; undefined: no leader has written the time of day yet. */
  dateOf(time: number): number | undefined {
    let date = this.#fsm.dateOf(time);
    // The least date wins: if the clock was set back, the later offset is the right one.
    for (const { until, offset } of this.#eras) {
      if (date === undefined || time >= until) break;
      date = Math.min(date, time + offset);
    }
    return date;
  }

  /** The times from the last entry with one offset to the first with the next, newest first. */
  standstills(): readonly Span[] {
    return this.#eras.map(({ until, offset, replacedAt }) => ({ from: until + offset, to: replacedAt }));
  }

  /** Reads the earlier offsets again if there is a new one. */
  async update(): Promise<void> {
    const index = this.#fsm.settingsRow(TIME_OF_DAY)?.modifyIndex;
    if (index === this.#readAt || this.#history === undefined) return;
    this.#readAt = index;
    const query = {
      table: RECORDED_TABLES.settings,
      key: utf8(TIME_OF_DAY),
      afterIndex: 0,
      until: this.#fsm.stateIndex,
    };
    try {
      const { changes } = await this.#history.changes({ ...query, isNewestFirst: true, limit: ERAS_MAX });
      // A restore brings the offset of its backup among other changes, and the leader corrects it at once.
      const own = changes.filter(({ sub }) => sub === 0);
      this.#eras = own.flatMap(({ time, before, after }, at) => {
        const earlier = own[at + 1]?.after ?? before;
        return earlier instanceof Uint8Array && after instanceof Uint8Array
          ? [{ until: time - offsetIn(after), offset: offsetIn(earlier), replacedAt: time }]
          : [];
      });
    } catch {
      // The history reports its own failures.
      this.#readAt = undefined;
    }
  }
}

function offsetIn(row: Uint8Array): number {
  return Number(readRecorded.settings(row).text);
}
