import { plural, printable } from "../../base/index.ts";
import { Client, failure, type ApiResponse } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { printResult } from "../terminal/output.ts";
import { confirmOrCancel, shouldPrompt } from "../terminal/prompt.ts";
import { BulkChange } from "./bulk-change.ts";
import { keyFailure, limitOf, pathOf } from "./keys.ts";
import { survey, surveyIfAllowed } from "./prefix-survey.ts";

/** Keys per write if there are too many for one. It is small enough not to stall the servers. */
const SLICE = 2500;

export async function remove(args: ParsedArgs): Promise<number> {
  const [key = ""] = args.positionals;
  if (args.has("recurse")) return removeTree(args, key);
  if (args.has("dry-run")) throw new UsageError("--dry-run needs --recurse");
  const parameters = { cas: args.one("cas"), limit: args.one("limit") };
  const deleted = await new Client(args).write("DELETE", pathOf(key, parameters));
  if (deleted.status >= 300) throw keyFailure(deleted, key);
  return printResult(args, deleted.bytes, { note: `Deleted ${printable(key)}` });
}

/** Deletes all keys under a prefix: in one write if the agent allows so many, else in slices. */
async function removeTree(args: ParsedArgs, prefix: string): Promise<number> {
  const [client, change, wanted] = [new Client(args), new BulkChange(args, "delete"), limitOf(args)];
  const path = (limit?: number): string =>
    pathOf(prefix === "" ? undefined : prefix, { recurse: "true", cas: args.one("cas"), limit: limit?.toString() });
  if (change.isDryRun) {
    const { count, notes } = await survey(client, prefix, wanted);
    change.run.countMany("deleted", count);
    return change.report(client, {}, notes);
  }
  const total = shouldPrompt(args) ? await askToDelete(client, prefix, wanted) : undefined;
  let last: Readonly<Record<string, unknown>> = {};
  const take = async (response: ApiResponse): Promise<void> => {
    if (response.status >= 300) throw failure(response);
    last = toRecord(response.bytes);
    change.run.countMany("deleted", Number(last["deleted"]));
    if (last["deleted"] !== 0) change.run.addIndex(Number(last["modify_index"]));
    // An interrupted command cannot ask any more.
    if (last["more"] === true) await change.checkUndo(client);
    change.run.beforeWrite();
  };
  change.undo.covers({ prefix });
  await change.perform(async () => {
    const whole = wanted === Infinity ? await client.request("DELETE", path()) : undefined;
    if (whole !== undefined && whole.status !== 413) return take(whole);
    // With its Idempotency-Key, a slice is one log entry, so its index says where the undo begins.
    do await take(await client.write("DELETE", path(Math.min(SLICE, wanted - change.run.keyCount))));
    while (last["more"] === true && change.run.keyCount < wanted);
  }, total);
  return change.report(client, last, last["more"] === true ? ["More keys are left"] : []);
}

/** Returns the number of keys, if it is known. @throws CommandFailed if the user declines */
async function askToDelete(client: Client, prefix: string, limit: number): Promise<number | undefined> {
  const { count, notes = [] } = (await surveyIfAllowed(client, prefix, limit)) ?? {};
  const keys = count === undefined ? "all keys" : plural(count, "key");
  if (count !== 0)
    await confirmOrCancel([...notes, `Delete ${keys} with the prefix "${printable(prefix)}"?`].join("\n"));
  return count;
}
