import { printable, roughDuration } from "../../base/index.ts";
import type { BackupStatus } from "../../client/index.ts";
import { paint } from "../terminal/colours.ts";
import { text } from "../terminal/output.ts";

/** How far continuous backup has come. Its problems are not part of the line. */
export function backupLine(status: BackupStatus, nowMs: number): string {
  const {
    state,
    index,
    shipped_at: at,
    state_index: newest,
    waiting_for: waitingFor,
    proven_at: provenAt,
    partial,
  } = status;
  if (state === "off" && status.read_only === true)
    return paint("yellow", "Nothing is backed up, because backup.read_only is set");
  if (state === "off") return "Continuous backup is off";
  if (partial === true) return paint("yellow", "The state of continuous backup is unknown without the leader");
  if (typeof at !== "string" || state === "starting") {
    if (state === "failing") return paint("red", "Continuous backup is failing");
    const why = typeof waitingFor === "string" ? `waits for the ${printable(waitingFor)}` : "is starting";
    return `Continuous backup ${why}`;
  }
  const reached = `up to index ${text(index)}, ${roughDuration(nowMs - Date.parse(at))} ago`;
  if (state === "failing") return `${paint("red", "Continuous backup is failing")}: the leader has uploaded ${reached}`;
  // An idle cluster uploads nothing, so an old upload is no problem. `lag_ms` is 0 before the followers confirm the index.
  const proven = typeof provenAt === "string" ? `. Read back ${roughDuration(nowMs - Date.parse(provenAt))} ago` : "";
  return `Backed ${reached}${Number(index) >= Number(newest) ? "; no writes since" : ""}${proven}`;
}
