import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { stdout, write } from "../terminal/standard-output.ts";
import { warnSkipped } from "./bulk-change.ts";
import { consulTextOf, lineOf } from "./entry.ts";
import { exportDirectory } from "./export-directory.ts";
import { consistencyOf } from "./keys.ts";
import { portableKeys } from "./portable-keys.ts";

/** All keys under a prefix as of one point in time, page by page. */
export async function exportKeys(args: ParsedArgs): Promise<number> {
  const [prefix = ""] = args.positionals;
  const isConsul = args.has("consul");
  const directory = args.one("dir");
  if (directory !== undefined && isConsul) throw new UsageError("Use either --dir or --consul");
  if (directory !== undefined && args.has("stale")) throw new UsageError("Use either --dir or --stale");
  if (directory !== undefined) return exportDirectory(args, directory);
  if (args.has("overwrite")) throw new UsageError("--overwrite needs --dir");
  const reading = { prefix, isConsistent: consistencyOf(args) === "true", onSkip: warnSkipped };
  let count = 0;
  const print = async (): Promise<void> => {
    if (isConsul) await write("[\n");
    for await (const page of portableKeys(new Client(args), reading)) {
      const entries = page.flatMap(({ entry }) => {
        if (!isConsul || entry.ttl === undefined) return [entry];
        warnSkipped({ key: entry.key, reason: "consul_ttl" });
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
  return 0;
}
