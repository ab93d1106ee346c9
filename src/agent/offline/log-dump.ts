import { err, ok, type LogIndex, type Result } from "../../base/index.ts";
import { lastRecovered, type Entry } from "../../raft/index.ts";
import { withDirectoryCopy, type CopyOptions } from "./directory-copy.ts";
import { entryToJson, type Shown } from "./entry-json.ts";

export interface LogDump extends CopyOptions, Shown {
  readonly from: LogIndex;
  readonly to: LogIndex;
}

/**
 * Passes the entries of a data directory's log to `write` as objects for JSON, in order. Returns their number, or an
 * error message.
 */
export async function dumpLog(
  folder: string,
  dump: LogDump,
  write: (entry: Readonly<Record<string, unknown>>) => void,
): Promise<Result<number, string>> {
  const read = await withDirectoryCopy(folder, dump, async ({ stored, eachEntry }) => {
    const entries: Entry[] = [];
    const from = Math.max(dump.from, stored.base.index + 1);
    const problem = await eachEntry(from, Math.min(dump.to, lastRecovered(stored)), (entry) => entries.push(entry));
    return problem === undefined ? ok(entries) : err(`The log in ${folder} cannot be read: ${problem}`);
  });
  if (!read.ok) return read;
  // The copy has been removed by now. So the process may be ended here, as `head` does after the first lines.
  for (const entry of read.value) write(entryToJson(entry, dump));
  return ok(read.value.length);
}
