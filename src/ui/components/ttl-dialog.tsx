import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { readBytes, writeKey, type Key } from "../api/keys.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

const TIMES = [
  ["1h", "1 hour"],
  ["24h", "1 day"],
  ["168h", "7 days"],
  ["", "No expiry"],
] as const;

/** Sets or removes the TTL of a key, and keeps its value. */
export function TtlDialog({ found, onClose }: { readonly found: Key; readonly onClose: () => void }): JSX.Element {
  const [ttl, setTtl] = useState<string>(TIMES[1][0]);
  const { key: name, value, flags, modify_index: cas } = found;
  return (
    <ConfirmDialog
      confirmLabel="Set TTL"
      fields={
        <select aria-label="TTL" value={ttl} onChange={(event) => setTtl(event.currentTarget.value)}>
          {TIMES.map(([time, label]) => (
            <option key={time} value={time}>
              {label}
            </option>
          ))}
        </select>
      }
      onConfirm={async () => {
        const same = value ?? (await readBytes(name));
        await writeKey({ name, value: same, flags, cas, ttl: ttl === "" ? undefined : ttl });
      }}
      onClose={onClose}
    >
      The new TTL starts now.
    </ConfirmDialog>
  );
}
