import { flag, list, map, number, object, or, text } from "./decode.ts";
import { requestJson, send } from "./request.ts";

const BACKUPS = object({
  backups: list(object({ time: text, index: number, size_bytes: number, token: or(text, "") })),
});
export type Backup = ReturnType<typeof BACKUPS>["backups"][number];

export async function readBackups(signal: AbortSignal): Promise<readonly Backup[]> {
  return (await requestJson("/cluster/backups", BACKUPS, { signal })).backups;
}

/** A backup can be large, and the cluster busy. */
const TIMEOUT_MS = 3_600_000;

export async function takeBackup(): Promise<Blob> {
  return (await send("/snapshot", { timeoutMs: TIMEOUT_MS })).blob();
}

const COUNTS = object({ keys: number, services: number, tokens: number, policies: number, sessions: number });
const NAMED = object({ count: number, names: list(text) });
const CHANGED = or(NAMED, { count: 0, names: [] });
const CHECKED = object({
  taken_at: text,
  index: number,
  cluster_id: text,
  before: COUNTS,
  after: COUNTS,
  returning: number,
  vanishing: number,
  token_stays: flag,
  left_out: or(map(NAMED), new Map()),
  foreign: or(flag, false),
  changed_policies: CHANGED,
  changed_roles: CHANGED,
  changed_tokens: CHANGED,
  changed_auth_methods: CHANGED,
  changed_binding_rules: CHANGED,
  changed_autopilot: CHANGED,
});
export type CheckedBackup = ReturnType<typeof CHECKED>;

/** Validates the backup on the server without restoring it. @throws RequestError if it is damaged */
export async function checkBackup(file: File): Promise<CheckedBackup> {
  return requestJson("/snapshot?check", CHECKED, { method: "PUT", isRead: true, body: file, timeoutMs: TIMEOUT_MS });
}

export async function restoreBackup(file: File): Promise<void> {
  await send("/snapshot", { method: "PUT", body: file, timeoutMs: TIMEOUT_MS });
}
