import { plural } from "../base/index.ts";
import { Client } from "./agent-api/client.ts";
import type { ParsedArgs } from "./command.ts";
import { deleteListed } from "./delete-listed.ts";
import { UsageError } from "./errors.ts";
import { fieldTable, printResult, rowsOf, table, text } from "./terminal/output.ts";

export async function list(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", `/sessions${consistency(args)}`);
  const rows = rowsOf(body["sessions"], ["id", "name", "ttl", "behavior", "lock_delay", "keys"]);
  return printResult(args, body, {
    text: table(["ID", "NAME", "TTL", "BEHAVIOR", "LOCK DELAY", "KEYS"], rows, {
      optional: ["LOCK DELAY", "BEHAVIOR", "TTL", "NAME"],
    }),
  });
}

/** Prints only the ID to standard output, so that a script can capture it. */
export async function create(args: ParsedArgs): Promise<number> {
  const ttl = args.one("ttl");
  if (ttl === undefined)
    throw new UsageError("--ttl is missing: set it to a duration such as 15s, or to 0 for no expiry");
  const session = { ttl, name: args.one("name"), behavior: args.one("behavior"), lock_delay: args.one("lock-delay") };
  const body = await new Client(args).json("POST", "/sessions", session);
  return printResult(args, body, { text: text(body["id"]) });
}

export async function get(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", `${sessionPath(args)}${consistency(args)}`);
  return printResult(args, body, { text: fieldTable(body) });
}

export async function renew(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("PUT", `${sessionPath(args)}/renew`);
  return printResult(args, body, { note: `Renewed session ${text(body["id"])}` });
}

export async function remove(args: ParsedArgs): Promise<number> {
  if (args.positionals[0] === "-") return deleteListed(args, "session", "/sessions");
  const body = await new Client(args).json("DELETE", sessionPath(args));
  return printResult(args, body, {
    note: `Destroyed session ${text(body["id"])}, which held ${plural(body["locks"], "lock")}`,
  });
}

/** An ID with other characters could address another route. */
function sessionPath({ positionals: [id = ""] }: ParsedArgs): string {
  if (/^[\w-]+$/.test(id)) return `/sessions/${id}`;
  throw new UsageError(`"${id}" is not a session ID: konsul session list shows them`);
}

function consistency(args: ParsedArgs): string {
  return args.has("consistent") ? "?consistent" : "";
}
