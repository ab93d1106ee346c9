import { fromUtf8, utf8 } from "../../base/index.ts";
import { HELD_KEYS_MAX } from "../limits.ts";
import type { SessionTables } from "./session-apply.ts";
import type { SessionPlaces } from "./session-places.ts";
import type { SessionRow } from "./session-row.ts";

export interface SessionEntry {
  readonly id: string;
  readonly row: SessionRow;
}

/** The sessions as they are now. To be released at the end. */
export interface SessionMoment {
  list(): Iterable<SessionEntry>;
  keysOf(id: string): readonly Uint8Array[];
  release(): void;
}

/** An undefined row means that the session ended. */
export type SessionListener = (id: string, row: SessionRow | undefined) => void;

/** Reads of the sessions at the applied index. Rows are shared: never write to them. */
export interface SessionQueries {
  get(id: string): SessionRow | undefined;
  /** The sessions of this moment, read on demand. */
  list(): IteratorObject<SessionEntry>;
  /** For reads that take several turns of the event loop. */
  moment(): SessionMoment;
  /** The sessions that stand on a node. */
  on(node: string): readonly SessionEntry[];
  /** The keys that the session has locked, in byte order. */
  keysOf(id: string): readonly Uint8Array[];
  /** It has as many locks as one entry may end, and this key is none of them. */
  isFull(id: string, key: Uint8Array): boolean;
  readonly count: number;
  /**
   * Calls back for each session that begins or ends, but not when the whole state is replaced; the function it gives
   * ends that.
   */
  onChange(listener: SessionListener): () => void;
}

export function createSessionQueries(
  { sessions, holders }: SessionTables,
  places: Pick<SessionPlaces, "on">,
  listeners: Set<SessionListener>,
): SessionQueries {
  return {
    get: (id) => sessions.get(utf8(id)),
    list: () =>
      sessions
        .moment()
        .range({})
        .map(([key, row]) => ({ id: fromUtf8(key), row })),
    moment: () => {
      const [rows, held] = [sessions.moment(), holders.moment()];
      return {
        *list() {
          for (const [key, row] of rows.range({})) yield { id: fromUtf8(key), row };
        },
        keysOf: (id) => held.keysOf(id),
        release: () => held.release(),
      };
    },
    on: (node) =>
      places.on(node).flatMap((id) => {
        const row = sessions.get(utf8(id));
        return row === undefined ? [] : [{ id, row }];
      }),
    keysOf: (id) => holders.keysOf(id),
    isFull: (id, key) => holders.countOf(id) >= HELD_KEYS_MAX && holders.holderOf(key) !== id,
    get count() {
      return sessions.size;
    },
    onChange: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
