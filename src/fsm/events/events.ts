import type { LogIndex } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import type { EventFire, EventResult, UserEvent } from "./event-command.ts";

/** Older ones are forgotten. */
const EVENTS_MAX = 256;

/** The last events, by the index of their entries. */
export class Events {
  readonly table: StateTable<UserEvent>;
  readonly #listeners = new Set<() => void>();

  constructor(tables: TableSet) {
    this.table = tables.get("events");
  }

  apply({ id, name, payload, node, service, tag }: EventFire, index: LogIndex): EventResult {
    this.table.set(keyOf(index), { id, name, payload, node, service, tag });
    const [oldest] = this.table.size > EVENTS_MAX ? this.table.keys({}) : [];
    if (oldest !== undefined) this.table.delete(oldest);
    for (const listener of this.#listeners) listener();
    return { kind: "event-fired", index };
  }

  /** The oldest first. */
  list(): readonly UserEvent[] {
    return Array.from(this.table.range({}), ([, event]) => event);
  }

  /** Of the last event; 0: there is none. */
  get lastIndex(): LogIndex {
    const [last] = this.table.keys({ reverse: true });
    return last === undefined ? 0 : indexOf(last);
  }

  /** Calls back for each event; the answer ends that. */
  onEvent(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** In the order of the numbers. */
function keyOf(index: LogIndex): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigUint64(0, BigInt(index));
  return key;
}

function indexOf(key: Uint8Array): LogIndex {
  return Number(new DataView(key.buffer, key.byteOffset).getBigUint64(0));
}
