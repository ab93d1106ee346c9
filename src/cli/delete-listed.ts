import { plural, printable } from "../base/index.ts";
import { Client, failure } from "./agent-api/client.ts";
import type { ParsedArgs } from "./command.ts";
import { CommandFailed, UsageError } from "./errors.ts";
import { readText } from "./input.ts";
import { printResult } from "./terminal/output.ts";
import { withProgress } from "./terminal/progress.ts";

/** Concurrent deletes share their rounds of Raft. */
const CONCURRENCY = 16;

/**
 * Deletes the IDs of standard input, one in each line, below `path`. Those that are gone already are counted, so an
 * interrupted command can be repeated. It stops at any other failure.
 */
export async function deleteListed(args: ParsedArgs, noun: string, path: string): Promise<number> {
  const lines = readText("-").split("\n");
  const ids = new Set(lines.map((line) => line.trim()).filter((line) => line !== ""));
  for (const id of ids)
    if (!/^[\w-]+$/.test(id))
      throw new UsageError(
        `"${printable(id)}" is not the ID of a ${noun}: nothing was deleted. Give one ID in each line`,
      );
  const client = new Client(args);
  const counts = { deleted: 0, not_found: 0 };
  const queue = ids.values();
  const total = plural(ids.size, noun);
  const work = async (): Promise<void> => {
    for (const id of queue) {
      const response = await client.request("DELETE", `${path}/${id}`);
      if (response.status !== 200 && response.status !== 404) throw failure(response);
      counts[response.status === 200 ? "deleted" : "not_found"] += 1;
    }
  };
  await withProgress(
    () => `Deleted ${counts.deleted} of ${total}`,
    // After a failure, the other workers find no further ID.
    async () => Promise.all(Array.from({ length: CONCURRENCY }, async () => work().finally(() => ids.clear()))),
  );
  // A secret in place of an accessor ID must not look like a revocation.
  if (counts.deleted === 0 && counts.not_found > 0)
    throw new CommandFailed(
      `Nothing was deleted, as no ${noun} has one of these IDs. konsul ${noun === "token" ? "acl " : ""}${noun} list shows the IDs`,
    );
  const gone = counts.not_found === 0 ? "" : `; ${counts.not_found} did not exist`;
  return printResult(args, counts, { note: `Deleted ${plural(counts.deleted, noun)}${gone}` });
}
