import { ByteReader, keyText } from "../../base/index.ts";

interface Stat {
  readonly Name: string;
  readonly Sum: number;
  readonly Count: number;
}

/** Counts and sizes by name. */
class Stats {
  readonly #rows = new Map<string, Stat>();

  get sorted(): readonly Stat[] {
    return [...this.#rows.values()].toSorted((a, b) => b.Sum - a.Sum || (a.Name < b.Name ? -1 : 1));
  }

  get total(): number {
    return this.sorted.reduce((sum, { Sum }) => sum + Sum, 0);
  }

  add(Name: string, size: number): void {
    const { Sum, Count } = this.#rows.get(Name) ?? { Sum: 0, Count: 0 };
    this.#rows.set(Name, { Name, Sum: Sum + size, Count: Count + 1 });
  }
}

/** Consul's type names, by table number. */
const TYPES: ReadonlyMap<number, string> = new Map([
  [1, "KVS"],
  [2, "Register"],
  [3, "Session"],
  [5, "ACLPolicy"],
  [6, "ACLToken"],
  [20, "Register"],
  [21, "Register"],
  [22, "Register"],
]);
const KEYS = 1;
const MAGIC = "KONSUL";

/** Statistics of a snapshot's content. */
export class SnapshotContent {
  readonly types = new Stats();
  readonly keys = new Stats();
  readonly #wanted: { readonly depth: number; readonly prefix: string } | undefined;

  constructor(keys?: { readonly depth: number; readonly prefix: string }) {
    this.#wanted = keys;
  }

  /** Reads and verifies the state. That of a real Consul server has another format, and counts as one item. */
  async read(state: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = state[Symbol.asyncIterator]();
    const first = await parts.next();
    const begin: Uint8Array = first.done === true ? new Uint8Array(0) : first.value;
    async function* all(): AsyncGenerator<Uint8Array> {
      yield begin;
      for (let part = await parts.next(); part.done !== true; part = await parts.next()) yield part.value;
    }
    if (Buffer.from(begin.subarray(0, MAGIC.length)).toString("latin1") !== MAGIC) {
      let size = 0;
      for await (const part of all()) size += part.length;
      this.types.add("State of another program", size);
      return;
    }
    const { inspectBackup } = await import("../../app/index.ts");
    await inspectBackup(all(), (table, row) => this.#add(table, row));
  }

  #add(table: number, row: Uint8Array): void {
    this.types.add(TYPES.get(table) ?? "Other", row.length);
    if (this.#wanted === undefined || table !== KEYS) return;
    const key = keyText(new ByteReader(row).bytes());
    const { depth, prefix } = this.#wanted;
    if (key.startsWith(prefix)) this.keys.add(key.split("/").slice(0, depth).join("/"), row.length);
  }
}

const UNITS = ["B", "KB", "MB", "GB", "TB"];

function sizeText(bytes: number): string {
  if (bytes === 0) return "0";
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** unit).toFixed(1).replace(/\.0$/, "")}${UNITS[unit]}`;
}

/** A table with a total below it. */
export function statsTable(head: string, stats: Stats): string {
  const line = ["----", "----", "----"];
  const rows = stats.sorted.map(({ Name, Count, Sum }) => [Name, String(Count), sizeText(Sum)]);
  const all = [[head, "Count", "Size"], line, ...rows, line, ["Total", "", sizeText(stats.total)]];
  const widths = [0, 1].map((at) => Math.max(...all.map((row) => (row[at] ?? "").length)) + 6);
  return all.map((row) => ` ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("")}`).join("\n");
}
