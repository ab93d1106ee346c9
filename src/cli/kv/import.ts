import { statSync } from "node:fs";
import {
  allowingLargeValues,
  apply,
  BulkError,
  check,
  importSteps,
  readEntries,
  UnclearFormat,
  type Step,
} from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { inputFileName, spoolToTempFile, streamInput } from "../input.ts";
import { senderOf } from "./sender.ts";
import { BulkChange } from "./bulk-change.ts";

/** How long an import retries while the cluster is unavailable. Scripts start an agent and import at once. */
const RETRY_TIMEOUT_MS = 60_000;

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
  const sender = allowingLargeValues({
    ...senderOf(client),
    send: async ({ method, path, body }) => client.writePatiently({ method, path, body }, RETRY_TIMEOUT_MS),
  });
  const steps = async function* (change: BulkChange): AsyncGenerator<Step> {
    const entries = readEntries(streamInput(input.file), { file: name, isConsul: args.has("consul") });
    for await (const step of importSteps(entries, change.run)) {
      change.undo.covers({ key: step.key });
      yield step;
    }
  };
  const [plan, isDryRun] = [new BulkChange(args, "import", true), args.has("dry-run")];
  const change = isDryRun ? plan : new BulkChange(args, "import");
  try {
    await plan.perform(async () => check(sender, steps(plan), plan.run, { countsRepeats: isDryRun }));
    if (!isDryRun) await change.perform(async () => apply(sender, steps(change), change.run), plan.run.keyCount);
  } catch (cause) {
    throw cause instanceof UnclearFormat ? new BulkError(`${cause.message}. For base64, add --consul`) : cause;
  } finally {
    input.remove();
  }
  return change.report(client, { imported: change.run.keyCount });
}
