import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { createToken } from "../api/acl.ts";
import { Copy } from "../components/copy.tsx";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";

export interface PolicyTokenDialogOptions {
  /** Names to choose from. */
  readonly policies: readonly string[];
  readonly reload: () => void;
  readonly onClose: () => void;
}

/** Creates a token with an existing policy, and shows its secret once: the cluster stores only a hash. */
export function PolicyTokenDialog({ policies, reload, onClose }: PolicyTokenDialogOptions): JSX.Element {
  const [secret, setSecret] = useState("");
  const [description, setDescription] = useState("");
  const [policy, setPolicy] = useState("");
  const [ttl, setTtl] = useState("12h");
  const isCreated = useRef(false);
  if (secret !== "") {
    return (
      <div class="dialog" role="status">
        <p>
          The secret of <b>{description}</b> is shown only once: <code>{secret}</code>
        </p>
        <div class="actions">
          <Copy text={secret} />
          <button type="button" onClick={onClose}>
            Close
          </button>
        </div>
      </div>
    );
  }
  const fields = (
    <>
      <span class="field">
        <label for="description">Name</label>
        <input
          id="description"
          required
          value={description}
          onInput={(event) => setDescription(event.currentTarget.value)}
        />
      </span>
      <span class="field">
        <label for="policy">Policy</label>
        <select id="policy" required value={policy} onChange={(event) => setPolicy(event.currentTarget.value)}>
          <option value="">Choose one</option>
          {policies.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </span>
      <span class="field">
        <label for="ttl">Expires after</label>
        <input
          id="ttl"
          class="short"
          placeholder="never"
          value={ttl}
          onInput={(event) => setTtl(event.currentTarget.value)}
        />
      </span>
    </>
  );
  const create = async (): Promise<void> => {
    const created = await createToken({ description, policies: [policy], ttl: ttl.trim() });
    // The dialog closes after it is confirmed, but the secret must stay visible.
    isCreated.current = true;
    setSecret(created);
    reload();
  };
  return (
    <ConfirmDialog
      confirmLabel="Create"
      fields={fields}
      onConfirm={create}
      onClose={() => isCreated.current || onClose()}
    >
      The token gets the permissions of its policy.
    </ConfirmDialog>
  );
}
