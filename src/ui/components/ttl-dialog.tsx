import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { readBytes, writeKey, type Key } from "../api/keys.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

const TIMES = [
  ["1h", "for 1 hour"],
  ["24h", "for 1 day"],
  ["168h", "for 7 days"],
  ["", "for good"],
] as const;

/** Gives a key that ends by itself another time to end, or none. Its value stays. */
export function TtlDialog({ found, onClose }: { readonly found: Key; readonly onClose: () => void }): JSX.Element {
  const [ttl, setTtl] = useState<string>(TIMES[1][0]);
  const { key: name, value, flags, modify_index: cas } = found;
  return (
    <ConfirmDialog
      confirmLabel="Keep it"
      fields={
        <select aria-label="How long" value={ttl} onChange={(event) => setTtl(event.currentTarget.value)}>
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
      Keep this key from now on
    </ConfirmDialog>
  );
}
