import type { LeftOut } from "../../app/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { counted } from "../terminal/output.ts";

/** Names in one line. `--json` has more. */
const NAMES_SHOWN = 10;

const KINDS: Readonly<Record<keyof LeftOut, readonly [unit: string, reason: string]>> = {
  sessions: ["session", "(clients must create new ones)"],
  locks: ["lock", "(the keys are restored unlocked)"],
  session_keys: ["key", "tied to a session"],
  expiring_keys: ["key", "with a TTL or lease (to keep them, run konsul cluster upgrade finalize before the restore)"],
};

/** One more line for each kind that a restore leaves out. Servers before 0.4.0 do not report it. */
export function leftOutLines({ left_out: leftOut }: Readonly<Record<string, unknown>>): string {
  const lines = Object.entries(KINDS).map(([kind, [unit, reason]]) => {
    const { count, names } = toFields(toFields(leftOut)[kind]);
    if (!Array.isArray(names) || names.length === 0) return "";
    const shown = names.slice(0, NAMES_SHOWN).map((name) => JSON.stringify(name));
    const more = Number(count) > shown.length ? ", …" : "";
    return `\nLeft out: ${counted(count, unit)} ${reason}: ${shown.join(", ")}${more}`;
  });
  return lines.join("");
}
