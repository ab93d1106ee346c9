import { LOCK_LABEL, urlKey } from "../../base/index.ts";
import { hostname } from "node:os";
import { withQuery } from "../../client/index.ts";
import type { Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";

/** The name of a holder without `--name`. */
export function ownLabel(): string {
  return `konsul lock on ${hostname()} (pid ${process.pid})`;
}

/** A holder that crashed has left its label, which would name it as the holder from now on. It never fails. */
export async function replaceOldLabel({ transport }: Client, key: string, label: string): Promise<void> {
  const path = withQuery("/kv", { key: urlKey(key) });
  const reply = await transport.attempt({ path }).catch(() => undefined);
  const { value, modify_index: cas, flags, expires } = reply === undefined ? {} : toRecord(reply.bytes);
  if (typeof value !== "string" || value === label || !LOCK_LABEL.test(value)) return;
  // A write would also remove these.
  if (flags !== 0 || expires !== undefined) return;
  const body = new TextEncoder().encode(label);
  await transport.attempt({ method: "PUT", path: withQuery(path, { cas: Number(cas) }), body }).catch(() => {});
}
