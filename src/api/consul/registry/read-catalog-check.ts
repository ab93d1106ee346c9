import { untilReadable, type Context } from "../../../app/index.ts";
import { formatGoDuration } from "../../../base/index.ts";
import { checkDefinition, type CheckInput, type CheckRow } from "../../../fsm/index.ts";
import { badRequest } from "../consul-error.ts";
import { Fields } from "../fields.ts";
import { RESPONSE_FIELDS } from "./check-fields.ts";
import { statusOf } from "./read-check.ts";

/**
 * Reads a check of the catalog. The caller sets its status, unless it follows a session. No server runs it. Its
 * definition is returned unchanged. @throws ConsulError
 */
export function readCatalogCheck(fields: Fields): CheckInput {
  fields.rejectUnknown(RESPONSE_FIELDS);
  const name = fields.newName("Name");
  const id = fields.newName("CheckID") || name;
  if (id === "") throw badRequest("Must provide a check name or a check ID");
  const definition = fields.object("Definition");
  const type = fields.text("Type") || typeOf(definition);
  const session = type === "session" ? (definition?.text("SessionName") ?? "") : "";
  return {
    id,
    name,
    serviceId: fields.text("ServiceID"),
    notes: fields.text("Notes"),
    type,
    definition: checkDefinition(session === "" ? {} : { kind: "session", target: session }),
    runner: session === "" ? "nobody" : "leader",
    extra: definition === undefined ? "" : JSON.stringify({ Definition: formatDefinition(fields.value("Definition")) }),
    output: fields.text("Output"),
    status: statusOf(fields) ?? "critical",
  };
}

/**
 * The check as the catalog writes it over the stored one. A check that an agent runs keeps its definition, which
 * responses do not have, so that writing back what was read does not stop it.
 */
export function overStored(check: CheckInput, stored: CheckRow | undefined): CheckInput {
  if (stored === undefined || stored.definition.kind === "none" || stored.definition.kind === "session") return check;
  const { type, definition, runner, extra } = stored;
  return { ...check, type, definition, runner, extra };
}

/** Waits until this server has every check that `overStored` must know. @throws Failure */
export async function untilChecksKnown({ replica }: Pick<Context, "replica">): Promise<void> {
  if (!replica.isSettledLeader()) await untilReadable(replica, { isConsistent: true });
}

function typeOf(definition: Fields | undefined): string {
  return (
    ["HTTP", "TCP", "UDP"]
      .find((name) => definition?.text(name) !== undefined && definition.text(name) !== "")
      ?.toLowerCase() ?? ""
  );
}

const DURATIONS: ReadonlySet<string> = new Set(["interval", "timeout", "deregistercriticalserviceafter"]);

/** Durations are returned in Go's format. Unset ones are omitted, because typed clients reject an empty string. */
function formatDefinition(value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return {};
  const shown: Record<string, unknown> = {};
  const entries: readonly (readonly [string, unknown])[] = Object.entries(value);
  for (const [name, given] of entries) {
    const folded = name.toLowerCase().replaceAll("_", "");
    if (folded.endsWith("duration") || given === null) continue;
    if (!DURATIONS.has(folded)) shown[name] = given;
    else {
      const nanoseconds = Fields.of({ time: given })?.duration("time") ?? 0;
      if (nanoseconds > 0) shown[name] = formatGoDuration(nanoseconds);
    }
  }
  return shown;
}
