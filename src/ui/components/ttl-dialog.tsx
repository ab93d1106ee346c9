import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { readBytes, writeKey, type Key } from "../api/keys.ts";
import { recordKeyAction } from "../state/undo.ts";
import { lifetimeIn } from "../text/lifetime.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import { FieldRow, TextField } from "./form-fields.tsx";

/** Sets the TTL and flags of a key, and keeps its value. */
export function TtlDialog({ found, onClose }: { readonly found: Key; readonly onClose: () => void }): JSX.Element {
  const [ttl, setTtl] = useState(found.ttl ?? "");
  const [flags, setFlags] = useState(found.flags);
  const { key: name, value, modify_index: cas } = found;
  const isLeased = found.expires !== undefined && found.ttl === undefined;
  return (
    <ConfirmDialog
      confirmLabel="Set"
      fields={
        <FieldRow>
          <TextField label="TTL" placeholder="none, or such as 1h" value={ttl} onChange={setTtl} />
          <TextField label="Flags" isRequired value={flags} onChange={setFlags} />
        </FieldRow>
      }
      onConfirm={async (cancelled) => {
        const same = value ?? (await readBytes(name));
        cancelled.throwIfAborted();
        const index = await writeKey({ name, value: same, flags: flags.trim(), cas, ttl: lifetimeIn(ttl) });
        return recordKeyAction("Set the TTL and flags", { name, index, isDeleted: false });
      }}
      onClose={onClose}
    >
      The TTL starts now. Without one, the key does not expire.
      {isLeased && <b> This detaches the key from its etcd lease.</b>}
    </ConfirmDialog>
  );
}
