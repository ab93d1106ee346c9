import { serverName } from "../base/index.ts";
import { Client } from "./agent-api/client.ts";
import { toFields } from "./agent-api/json-record.ts";
import { readServers } from "./cluster/named-servers.ts";
import type { ParsedArgs } from "./command.ts";
import { widthOf } from "./terminal/layout.ts";
import { printConfirmation, printResult, rowsOf, table, text } from "./terminal/output.ts";

const PROBLEMS: ReadonlyMap<string, string> = new Map([
  ["machine_not_synced", "not in sync with the catalog"],
  ["machine_name_taken", "duplicate node name"],
  ["machine_disk", "cannot write to its disk"],
  ["reload_rejected", "reload rejected"],
  ["audit_failing", "cannot write its audit log"],
  ["certificate_ends", "needs a new certificate"],
  ["machine_too_old", "release too old for a local cache"],
]);

export async function list(args: ParsedArgs): Promise<number> {
  const client = new Client(args);
  const body = await client.json("GET", "/machines");
  const columns = ["name", "state", "since", "address", "instances", "server", "version"] as const;
  const head = ["NAME", "STATE", "SINCE", "ADDRESS", "INSTANCES", "SERVER", "VERSION"];
  const servers = widthOf() === undefined ? [] : await readServers(client);
  const rows = rowsOf(body["machines"], columns).map((row) =>
    row.map((cell, at) => (columns[at] === "server" ? serverName(servers, cell) : cell)),
  );
  const optional = ["SINCE", "VERSION", "INSTANCES", "SERVER", "ADDRESS"];
  const notes = (Array.isArray(body["machines"]) ? body["machines"] : []).map(noteOf);
  // Scripts read the usual columns, so this one is last, and only there when it has something to say.
  const hasNotes = notes.some((note) => note !== "-");
  return printResult(args, body, {
    text: hasNotes
      ? table(
          [...head, "NOTE"],
          rows.map((row, at) => [...row, notes[at] ?? ""]),
          { optional },
        )
      : table(head, rows, { optional }),
    ...(body["partial"] === true ? { note: "The leader is unreachable, so the connection states are unknown" } : {}),
  });
}

function noteOf(machine: unknown): string {
  const { problems } = toFields(machine);
  const kinds = Array.isArray(problems) ? problems.map(text) : [];
  return (
    [...kinds.map((kind) => PROBLEMS.get(kind) ?? kind), maintenanceNote(machine)].filter(Boolean).join("; ") || "-"
  );
}

function maintenanceNote(machine: unknown): string | undefined {
  const { maintenance: reason, last_instance_of: lost } = toFields(machine);
  if (typeof reason !== "string") return undefined;
  const impact = Array.isArray(lost) && lost.length > 0 ? `; no usable instance: ${lost.map(text).join(", ")}` : "";
  return `in maintenance${reason === "" ? "" : ` (${text(reason)})`}${impact}`;
}

export async function remove(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  return printConfirmation(args, await new Client(args).json("DELETE", `/machines/${encodeURIComponent(name)}`));
}
