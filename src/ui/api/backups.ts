import type * as Api from "../../client/api-types.ts";
import { withOwnLoss } from "./read-back.ts";
import { requestJson, send } from "./request.ts";

export type Backup = Api.BackupList["backups"][number];
export type CheckedBackup = Api.RestorePreview;

export async function readBackups(signal: AbortSignal): Promise<readonly Backup[]> {
  return (await requestJson<Api.BackupList>("/cluster/backups", { signal })).backups;
}

/** A backup can be large, and the cluster busy. */
const TIMEOUT_MS = 3_600_000;

interface TakenBackup {
  readonly file: Blob;
  readonly index: number;
}

/** The cluster counts it as a backup only after `recordBackup`, as the download may be cancelled. */
export async function takeBackup(signal: AbortSignal): Promise<TakenBackup> {
  const response = await send("/snapshot", { timeoutMs: TIMEOUT_MS, signal, headers: { "X-Konsul-Record": "false" } });
  return { file: await response.blob(), index: Number(response.headers.get("X-Konsul-Index")) };
}

export async function recordBackup({ file, index }: TakenBackup): Promise<void> {
  await send("/snapshot/saved", { method: "POST", json: { index, size_bytes: file.size } });
}

/** Validates the backup on the server without restoring it. @throws RequestError if it is damaged */
export async function checkBackup(file: File, signal: AbortSignal): Promise<CheckedBackup> {
  return requestJson<CheckedBackup>("/snapshot?check", {
    method: "PUT",
    isRead: true,
    body: file,
    signal,
    timeoutMs: TIMEOUT_MS,
  });
}

export async function restoreBackup(file: File): Promise<void> {
  await send("/snapshot", { method: "PUT", body: file, timeoutMs: TIMEOUT_MS }).catch((cause: unknown) => {
    throw withOwnLoss(cause);
  });
}
