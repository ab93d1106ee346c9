import { Client } from "./agent-api/client.ts";
import type { Call } from "./command.ts";
import { UsageError } from "./failures.ts";
import { answer, counted, fieldTable, rowsOf, table, text } from "./terminal/output.ts";

export async function list(call: Call): Promise<number> {
  const body = await new Client(call).json("GET", `/sessions${consistency(call)}`);
  const rows = rowsOf(body["sessions"], ["id", "name", "ttl", "behavior", "lock_delay", "keys"]);
  return answer(call, body, { text: table(["ID", "NAME", "TTL", "BEHAVIOR", "LOCK DELAY", "KEYS"], rows) });
}

/** Prints only the ID to standard output, so that a script can capture it. */
export async function create(call: Call): Promise<number> {
  const ttl = call.one("ttl");
  if (ttl === undefined)
    throw new UsageError("--ttl is missing: set it to a duration such as 15s, or to 0 for no expiry");
  const session = { ttl, name: call.one("name"), behavior: call.one("behavior"), lock_delay: call.one("lock-delay") };
  const body = await new Client(call).json("POST", "/sessions", session);
  return answer(call, body, { text: text(body["id"]) });
}

export async function get(call: Call): Promise<number> {
  const body = await new Client(call).json("GET", `${sessionPath(call)}${consistency(call)}`);
  return answer(call, body, { text: fieldTable(body) });
}

export async function renew(call: Call): Promise<number> {
  const body = await new Client(call).json("PUT", `${sessionPath(call)}/renew`);
  return answer(call, body, { note: `Renewed session ${text(body["id"])}` });
}

export async function remove(call: Call): Promise<number> {
  const body = await new Client(call).json("DELETE", sessionPath(call));
  return answer(call, body, {
    note: `Destroyed session ${text(body["id"])}, which held ${counted(body["locks"], "lock")}`,
  });
}

/** An empty ID, as from an unset shell variable, or one of dots would address another route. */
function sessionPath({ positions: [id = ""] }: Call): string {
  if (/^[\w-]+$/.test(id)) return `/sessions/${id}`;
  throw new UsageError(`"${id}" is not a session ID: konsul session list shows them`);
}

function consistency(call: Call): string {
  return call.has("consistent") ? "?consistent" : "";
}
