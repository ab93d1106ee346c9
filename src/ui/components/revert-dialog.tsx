import type { JSX } from "preact";
import type { KeyChange } from "../api/cluster.ts";
import { previewRevert, readKey, revertKey } from "../api/keys.ts";
import { recordKeyAction } from "../state/undo.ts";
import { revertEffects } from "../text/revert-effects.ts";
import { looksSecret } from "../text/secrets.ts";
import { PlannedDialog, type Plan } from "./planned-dialog.tsx";

interface RevertDialogOptions {
  readonly change: KeyChange;
  /** The index to revert to. */
  readonly to: number;
  readonly onClose: () => void;
}

const SHORT_MAX = 16;

/** Reverts one change of a key, unless the key has changed again. */
export function RevertDialog(options: RevertDialogOptions): JSX.Element {
  return <PlannedDialog plan={async () => planRevert(options)} onClose={options.onClose} />;
}

async function planRevert({ change, to }: RevertDialogOptions): Promise<Plan> {
  const { key: name, was = null, now = null, lines = 1, index } = change;
  const revert = { to, cas: now === null ? 0 : index };
  const { deleted, ttl } = await previewRevert(name, revert);
  const isDeleted = deleted > 0;
  const key = <span class="code">{name}</span>;
  const isShort = was !== null && was !== "" && lines === 1 && was.length <= SHORT_MAX && !looksSecret(name, was);
  const what = isShort ? <span class="code">{was}</span> : "its previous value";
  const readEffects = async (): Promise<string> => {
    const [old, current] = await Promise.all([readKey(name, undefined, to), now === null ? undefined : readKey(name)]);
    return revertEffects({ flags: old.flags, ttl }, current);
  };
  const question = isDeleted ? (
    <>Delete {key}, which did not exist before?</>
  ) : (
    <>
      Revert {key} to {what}? <b>{await readEffects()}</b>
    </>
  );
  return {
    confirmLabel: isDeleted ? "Delete" : "Revert",
    children: <>{question} If the key has changed again since, nothing is written.</>,
    onConfirm: async () =>
      recordKeyAction(isDeleted ? "Deleted" : "Reverted", { name, index: await revertKey(name, revert), isDeleted }),
  };
}
