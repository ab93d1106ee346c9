import { printable } from "../../base/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { parseJson, readText } from "../input.ts";
import { printResult, table, text } from "../terminal/output.ts";

export async function txn(args: ParsedArgs): Promise<number> {
  const isDryRun = args.has("dry-run");
  const [client, body] = [new Client(args), readTransaction(args)];
  const response = await (isDryRun
    ? client.request("POST", "/kv/txn?dry_run", body)
    : client.write("POST", "/kv/txn", body));
  const result = toRecord(response.bytes);
  const errors = listIn(result, "errors");
  if (errors.length > 0) {
    if (args.has("json")) printResult(args, response.bytes, {});
    const reasons = errors.map(({ operation, message }) => `operation ${text(operation)}: ${text(message)}`);
    throw new CommandFailed(`The transaction failed, and nothing was changed: ${printable(reasons.join("; "))}`);
  }
  if (response.status >= 300) throw failure(response);
  const rows = listIn(result, "results").map((one) => [
    text(one["op"]),
    text(one["key"]),
    ...(isDryRun ? [text(one["effect"])] : [text(one["modify_index"]), valueText(one)]),
  ]);
  const head = ["OP", "KEY", ...(isDryRun ? ["EFFECT"] : ["INDEX", "VALUE"])];
  return printResult(args, response.bytes, {
    text: table(head, rows),
    note: isDryRun ? "Nothing was changed" : "Committed",
  });
}

/** The request body. The input is sent as written, because parsing it would round 64-bit flags. */
function readTransaction({ positionals: [file] }: ParsedArgs): string {
  if (file === undefined && process.stdin.isTTY)
    throw new UsageError("Name a FILE, or pipe the operations to standard input");
  const input = readText(file ?? "-");
  const body = input.trimStart().startsWith("[") ? `{"operations": ${input}}` : input;
  const name = file === undefined || file === "-" ? "standard input" : file;
  parseJson(input, name);
  return body;
}

function valueText({ value, value_base64: base64 }: Readonly<Record<string, unknown>>): string {
  if (typeof value === "string") return JSON.stringify(value);
  return typeof base64 === "string" ? `base64 ${base64}` : "-";
}
