import { keyPath, requireBody, type ConsulClient } from "../consul-api/client.ts";
import type { Pair } from "./read-keys.ts";

/** Holds the record of what was copied. A large record continues in `…/1`, `…/2` and so on. */
export const RECORD_KEY = "konsul/last-migrate";
const PURPOSE = "Tells the next konsul migrate what was changed or deleted here. Delete it after the migration.";
const HEADER = /^first-run=(\d+) unrecorded-since=(\d+) parts=(\d+) /;
/** About 100 KiB. */
const ENTRIES_IN_PART = 4000;

export interface StoredRecord {
  /** An index in Konsul at the first run; 0: there was none. */
  readonly firstRun: number;
  /** Deletions after this index may be of copies that have no entry: of release 0.3.0, or of a killed run. 0: none. */
  readonly unrecordedSince: number;
  /** Indexes by the hash of a name. */
  readonly entries: Map<string, number>;
}

export function isRecordKey(key: string): boolean {
  return key === RECORD_KEY || key.startsWith(`${RECORD_KEY}/`);
}

/** Stores the record in keys of the destination, so that it depends neither on the history nor on this machine. */
export class RecordKeys {
  readonly #to: ConsulClient;
  /** The entries of each part as they are stored. */
  readonly #parts: string[] = [];

  constructor(to: ConsulClient) {
    this.#to = to;
  }

  async read(): Promise<StoredRecord> {
    const entries = new Map<string, number>();
    const first = await this.#get(RECORD_KEY);
    if (first === undefined) return { firstRun: 0, unrecordedSince: 0, entries };
    const [, header = "", ...own] = first.text.split("\n");
    // Release 0.3.0 stored only a sentence.
    const [, firstRun = first.index, since = first.index, count = 1] = HEADER.exec(header) ?? [];
    let unrecordedSince = Number(since);
    this.#parts.push(own.join("\n"));
    for (let number = 1; number < Number(count); number += 1) {
      const part = await this.#get(`${RECORD_KEY}/${number}`);
      if (part === undefined) unrecordedSince = 1;
      this.#parts.push(part?.text ?? "");
    }
    for (const part of this.#parts)
      for (const [, hash = "", index] of part.matchAll(/^(\S+) (\d+)$/gm)) entries.set(hash, Number(index));
    return { firstRun: Number(firstRun), unrecordedSince, entries };
  }

  /** Writes the parts that differ, the first one last. Returns the index of that write. */
  async write({ firstRun, unrecordedSince, entries }: StoredRecord): Promise<number> {
    const lines = Array.from(entries, ([hash, index]) => `${hash} ${index}\n`);
    const count = Math.ceil(lines.length / ENTRIES_IN_PART);
    const partOf = (number: number): string =>
      lines.slice(number * ENTRIES_IN_PART, (number + 1) * ENTRIES_IN_PART).join("");
    for (let number = 1; number < count; number += 1) {
      const body = partOf(number);
      if (body !== this.#parts[number]) await this.#to.done(keyPath(`${RECORD_KEY}/${number}`), { body });
      this.#parts[number] = body;
    }
    // A write of the same value would keep its old index.
    const header = `first-run=${firstRun} unrecorded-since=${unrecordedSince} parts=${count} ${crypto.randomUUID()}`;
    await this.#to.done(keyPath(RECORD_KEY), { body: `${PURPOSE}\n${header}\n${partOf(0)}` });
    return (await this.#get(RECORD_KEY))?.index ?? 0;
  }

  async #get(key: string): Promise<{ readonly text: string; readonly index: number } | undefined> {
    const response = await this.#to.request(keyPath(key), { expected: [404] });
    const [row] = response.status === 404 ? [] : requireBody<readonly Pair[]>(response.value);
    return row && { text: Buffer.from(row.Value ?? "", "base64").toString(), index: row.ModifyIndex ?? 0 };
  }
}
