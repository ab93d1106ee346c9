import { printable } from "../../base/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { printResult } from "../terminal/output.ts";
import { confirmOrCancel, shouldPrompt } from "../terminal/prompt.ts";
import { commandText, connectionWords, type Scope } from "./command-text.ts";
import { pathOf, scopeOf } from "./keys.ts";
import { surveyIfAllowed } from "./prefix-survey.ts";

/** Erases the past values of a key, or of all keys under a prefix, on all servers. */
export async function erase(args: ParsedArgs): Promise<number> {
  const [client, scope] = [new Client(args), scopeOf(args)];
  const isPrefix = "prefix" in scope;
  const name = isPrefix ? scope.prefix : scope.key;
  if (name === "") throw new UsageError(`${isPrefix ? "--prefix" : "KEY"} is empty`);
  const what = printable(isPrefix ? `all keys with the prefix "${name}"` : name);
  if (shouldPrompt(args)) {
    const notes = isPrefix ? ((await surveyIfAllowed(client, name))?.notes ?? []) : [];
    await confirmOrCancel(
      [...notes, `Erase the past values of ${what} on all servers? This cannot be undone.`].join("\n"),
    );
  }
  const parameters = { history: "true", recurse: isPrefix ? "true" : undefined };
  const response = await client.request("DELETE", pathOf(name, parameters));
  if (response.status >= 300) throw failure(response);
  const notes = [`Erased the past values of ${what}`];
  if (toRecord(response.bytes)["current"] === true)
    notes.push("A current value remains. If it is the secret, overwrite or delete it, then erase again");
  else if (await hasNoChanges(client, scope)) notes.push("No such key exists or is in the history: check the name");
  const { unconfirmed, backup_url: store, modify_index: index } = toRecord(response.bytes);
  if (Array.isArray(unconfirmed) && unconfirmed.length > 0)
    notes.push(
      printable(
        `Not confirmed by ${unconfirmed.join(", ")}. A server that is unreachable or behind may still return the values`,
      ),
    );
  if (!isPrefix && name.endsWith("/"))
    notes.push(printable(`The keys under it keep their history: ${commandText(args, "history", { prefix: name })}`));
  if (typeof store === "string")
    notes.push(
      printable(`The backups in ${store} have the values until they expire (backup.keep).`),
      "To delete them now, with every earlier restore point, run these with the servers' configuration file:",
      ["  konsul cluster wait --backup", ...connectionWords(args)].join(" "),
      `  konsul backup prune --before ${Number(index)} --config server.yaml --yes`,
    );
  return printResult(args, response.bytes, { note: notes });
}

/** An erasure with a misspelt name succeeds, too. False also if the token may not read the history. */
async function hasNoChanges(client: Client, scope: Scope): Promise<boolean> {
  const path =
    "key" in scope
      ? pathOf(scope.key, { versions: "true", limit: "1" })
      : `/changes?${new URLSearchParams({ prefix: scope.prefix, limit: "1" }).toString()}`;
  const response = await client.attempt("GET", path).catch(() => undefined);
  if (response?.status !== 200) return false;
  const body = toRecord(response.bytes);
  return listIn(body, "key" in scope ? "versions" : "changes").length === 0 && body["next"] === undefined;
}
