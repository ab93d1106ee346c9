import { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { printable } from "../../base/index.ts";
import { printResult, text } from "../terminal/output.ts";

/** Exits with 1 if the permission is denied, so that a script can test for it. */
export async function explain(args: ParsedArgs): Promise<number> {
  const [permission = "", name] = args.positionals;
  const accessor = args.one("accessor");
  const query = new URLSearchParams({
    permission: permission.trim().toLowerCase(),
    ...(name === undefined ? {} : { name }),
    ...(args.has("prefix") ? { prefix: "true" } : {}),
    ...(accessor === undefined ? {} : { accessor }),
  });
  const body = await new Client(args).json("GET", `/acl/explain?${query.toString()}`);
  printResult(args, body, { text: linesOf(body).map(printable).join("\n") });
  return body.allowed ? 0 : 1;
}

function linesOf(body: Readonly<Record<string, unknown>>): readonly string[] {
  const { allowed, permission, name, prefix, token, summary, rule, remedy } = body;
  const quoted = JSON.stringify(name);
  const scope = name === null ? "" : prefix === true ? ` on everything that begins with ${quoted}` : ` on ${quoted}`;
  const { accessor_id: accessor, description } = toFields(token);
  const label = description === "" ? "" : ` (${text(description)})`;
  return [
    `${allowed === true ? "Allowed" : "Denied"}: ${text(permission)}${scope}`,
    ...(token === null ? [] : [`Token:  ${text(accessor)}${label}`]),
    `Reason: ${text(summary)}`,
    ...(rule === null ? [] : [`Rule:   ${text(rule)}`]),
    ...(remedy === null ? [] : [`Remedy: ${text(remedy)}`]),
  ];
}
