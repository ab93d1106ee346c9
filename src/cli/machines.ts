import { Client } from "./agent-api/client.ts";
import type { Call } from "./command.ts";
import { answer, confirm, rowsOf, table, text } from "./terminal/output.ts";
import { toFields } from "./agent-api/json-record.ts";

export async function list(call: Call): Promise<number> {
  const body = await new Client(call).json("GET", "/machines");
  const columns = ["name", "state", "since", "address", "instances", "server", "version"];
  const head = ["NAME", "STATE", "SINCE", "ADDRESS", "INSTANCES", "SERVER", "VERSION"];
  const rows = rowsOf(body["machines"], columns);
  const notes = (Array.isArray(body["machines"]) ? body["machines"] : []).map(maintenanceNote);
  // Scripts read the usual columns, so this one is last, and only there when it has something to say.
  const hasNotes = notes.some((note) => note !== "-");
  return answer(call, body, {
    text: hasNotes
      ? table(
          [...head, "NOTE"],
          rows.map((row, at) => [...row, notes[at] ?? ""]),
        )
      : table(head, rows),
    ...(body["partial"] === true ? { note: "No leader could be asked: only it knows which machines are there" } : {}),
  });
}

function maintenanceNote(machine: unknown): string {
  const { maintenance: reason, last_instance_of: lost } = toFields(machine);
  if (typeof reason !== "string") return "-";
  const impact = Array.isArray(lost) && lost.length > 0 ? `; no usable instance: ${lost.map(text).join(", ")}` : "";
  return `in maintenance${reason === "" ? "" : ` (${text(reason)})`}${impact}`;
}

export async function remove(call: Call): Promise<number> {
  const [name = ""] = call.positions;
  return confirm(call, await new Client(call).json("DELETE", `/machines/${encodeURIComponent(name)}`));
}
