import { pointText, replay, type Replayed } from "../../backup/index.ts";
import { keyText, printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { spool } from "../input.ts";
import { timeFlag } from "../kv/time-flag.ts";
import { checkNewFile, restoreFile, saveBackup } from "../operations/snapshot.ts";
import { say } from "../terminal/messages.ts";
import { withProgress } from "../terminal/progress.ts";
import { pointFields } from "./list.ts";
import { withStore } from "./with-archive.ts";

/** Erasures that a warning names. `--json` has all. */
const ERASURES_SHOWN = 10;

export async function restore(args: ParsedArgs): Promise<number> {
  const replayed = await replayWanted(args);
  const { file, remove } = await spool(replayed.backup());
  try {
    return await restoreFile(args, file, fieldsOf(replayed));
  } finally {
    remove();
  }
}

export async function exportFile(args: ParsedArgs): Promise<number> {
  const [file = ""] = args.positionals;
  // A replay may take minutes.
  checkNewFile(file);
  const replayed = await replayWanted(args);
  return saveBackup(args, replayed.backup(), fieldsOf(replayed));
}

/** Also says which state it is, and what the user should know before using it. */
async function replayWanted(args: ParsedArgs): Promise<Replayed> {
  const at = timeFlag(args, "at")?.point;
  const replayed = await withStore(args, async (reader) =>
    withProgress(
      () => "Replaying the backup",
      async () => replay(reader, { at, timeline: args.one("timeline") }),
    ),
  );
  say.info(`Replayed timeline ${replayed.timeline} up to ${pointText(replayed)}`);
  if (at?.kind === "time" && replayed.isEnd && at.timeMs > replayed.time)
    say.warn("The backup ends there: later writes, if there were any, did not reach the store");
  for (const warning of replayed.warnings) say.warn(printable(warning));
  const erased = erasuresOf(replayed).map(({ key, prefix }) => `${prefix ? "prefix " : ""}${JSON.stringify(key)}`);
  if (erased.length > 0) {
    const names = [...erased.slice(0, ERASURES_SHOWN), ...(erased.length > ERASURES_SHOWN ? ["…"] : [])].join(", ");
    say.warn(printable(`This state may have values that were erased later: ${names}. Replace and erase them again`));
  }
  return replayed;
}

function fieldsOf(replayed: Replayed): Readonly<Record<string, unknown>> {
  const { timeline, warnings } = replayed;
  return { point: { timeline, ...pointFields(replayed) }, erased_since: erasuresOf(replayed), warnings };
}

function erasuresOf({
  erasedSince,
}: Replayed): readonly { readonly key: string; readonly prefix: boolean; readonly index: number }[] {
  return erasedSince.map(({ key, isPrefix, index }) => ({ key: keyText(key), prefix: isPrefix, index }));
}
