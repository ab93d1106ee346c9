import { statSync } from "node:fs";
import {
  allowingLargeValues,
  apply,
  BulkError,
  check,
  importSteps,
  readEntries,
  UnclearFormat,
  type Run,
  type Sender,
  type Step,
} from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { inputFileName, spoolToTempFile, streamInput } from "../input.ts";
import { BulkChange } from "./bulk-change.ts";

/**
 * Reads JSON objects, one per line or in a list. All are checked before the first is written, so the input is read
 * twice.
 */
export async function importKeys(args: ParsedArgs): Promise<number> {
  const [given = "-"] = args.positionals;
  const isFile = given !== "-" && (statSync(inputFileName(given), { throwIfNoEntry: false })?.isFile() ?? true);
  const input = isFile ? { file: given, remove: () => undefined } : await spoolToTempFile(given);
  const name = given === "-" ? "standard input" : inputFileName(given);
  const client = new Client(args);
  const isDryRun = args.has("dry-run");
  const plan = new BulkChange(args, "import", true);
  const change = isDryRun ? plan : new BulkChange(args, "import");
  const steps = async function* (run: Run): AsyncGenerator<Step> {
    const entries = readEntries(streamInput(input.file), { file: name, isConsul: args.has("consul") });
    for await (const step of importSteps(entries, run)) {
      change.undo.covers({ key: step.key });
      yield step;
    }
  };
  const checkAll = async (sender: Sender): Promise<void> =>
    check(allowingLargeValues(sender), steps(plan.run), plan.run, { countsRepeats: isDryRun });
  const writeAll = async (sender: Sender): Promise<void> =>
    apply(allowingLargeValues(sender), steps(change.run), change.run);
  try {
    await plan.perform(client, checkAll);
    if (!isDryRun) await change.perform(client, writeAll, plan.run.keyCount);
  } catch (cause) {
    throw cause instanceof UnclearFormat ? new BulkError(`${cause.message}. For base64, add --consul`) : cause;
  } finally {
    input.remove();
  }
  return change.report(client, { imported: change.run.keyCount });
}
