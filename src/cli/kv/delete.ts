import { plural, printable } from "../../base/index.ts";
import { bodyOf, writeOnce, type Sender, type SenderReply } from "../../bulk/index.ts";
import type { PrefixDeleted } from "../../client/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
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
  let last: Partial<PrefixDeleted> = {};
  const record = (reply: SenderReply): void => {
    last = bodyOf<PrefixDeleted>(reply);
    change.run.countMany("deleted", Number(last.deleted));
    if (last.deleted !== 0) change.run.addIndex(Number(last.modify_index));
  };
  const deleteAll = async (sender: Sender): Promise<void> => {
    // With its idempotency key, a request is one log entry, so its index says where the undo begins.
    const send = async (limit?: number): Promise<SenderReply> =>
      writeOnce(sender, { method: "DELETE", path: path(limit) }, change.run, record);
    const sendSlice = async (): Promise<SenderReply> => send(Math.min(SLICE, wanted - change.run.keyCount));
    let reply = wanted === Infinity ? await send() : undefined;
    if (reply === undefined || reply.status === 413) reply = await sendSlice();
    while (reply.status < 300 && last.more === true && change.run.keyCount < wanted) {
      // An interrupted command cannot ask any more.
      await change.checkUndo(client);
      change.run.beforeWrite();
      reply = await sendSlice();
    }
    if (reply.status >= 300) throw new CommandFailed(sender.explain(reply));
  };
  change.undo.covers({ prefix });
  await change.perform(client, deleteAll, total);
  return change.report(client, last, last.more === true ? ["More keys are left"] : []);
}

/** Returns the number of keys, if it is known. @throws CommandFailed if the user declines */
async function askToDelete(client: Client, prefix: string, limit: number): Promise<number | undefined> {
  const { count, notes = [] } = (await surveyIfAllowed(client, prefix, limit)) ?? {};
  const keys = count === undefined ? "all keys" : plural(count, "key");
  if (count !== 0)
    await confirmOrCancel([...notes, `Delete ${keys} with the prefix "${printable(prefix)}"?`].join("\n"));
  return count;
}
