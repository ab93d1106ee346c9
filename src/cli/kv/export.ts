import { lineOf, toFields, toStored, uncarried, valueBytes, type Entry } from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { stdout, write } from "../terminal/standard-output.ts";
import { failureLines, warnSkipped, type Skipped } from "./bulk-change.ts";
import { exportDirectory } from "./export-directory.ts";
import { KeyPages } from "./key-pages.ts";
import { consistencyOf } from "./keys.ts";

/** All keys under a prefix as of one point in time, page by page. */
export async function exportKeys(args: ParsedArgs): Promise<number> {
  const [prefix = ""] = args.positionals;
  const isConsul = args.has("consul");
  const directory = args.one("dir");
  if (directory !== undefined && isConsul) throw new UsageError("Use either --dir or --consul");
  if (directory !== undefined) return exportDirectory(args, directory);
  if (args.has("overwrite")) throw new UsageError("--overwrite needs --dir");
  const failures: Skipped[] = [];
  const consistent = consistencyOf(args);
  let count = 0;
  const print = async (): Promise<void> => {
    if (isConsul) await write("[\n");
    for await (const page of new KeyPages(new Client(args)).all({ prefix, consistent })) {
      const entries = page.flatMap((listed) => {
        const stored = toStored(toFields(listed));
        const { entry } = stored;
        const skip: Skipped | undefined =
          uncarried(stored) ??
          (isConsul && entry.ttl !== undefined ? { key: entry.key, reason: "consul_ttl" } : undefined);
        if (skip === undefined) return [entry];
        warnSkipped(skip);
        if (skip.isFailure === true) failures.push(skip);
        return [];
      });
      const text = isConsul ? entries.map(consulTextOf).join(",\n") : entries.map((one) => `${lineOf(one)}\n`).join("");
      await write(isConsul && count > 0 && entries.length > 0 ? `,\n${text}` : text);
      count += entries.length;
    }
    if (isConsul) await write("\n]\n");
  };
  // On a terminal the keys themselves show the progress.
  await (stdout.isTerminal ? print() : withProgress(() => `Exporting: ${count} keys`, print));
  const [incomplete] = failureLines(failures);
  if (incomplete === undefined) return 0;
  throw new CommandFailed(
    `${incomplete}. The agent does not tell whether they end with their holders: upgrade it, or release the locks`,
  );
}

/** An entry as an element of Consul's list. */
function consulTextOf(entry: Entry): string {
  const encoded = entry.value_base64 ?? Buffer.from(valueBytes(entry)).toString("base64");
  return `\t{\n\t\t"key": ${JSON.stringify(entry.key)},\n\t\t"flags": ${entry.flags},\n\t\t"value": "${encoded}"\n\t}`;
}
