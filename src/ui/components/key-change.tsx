import { type JSX, Fragment } from "preact";
import { useState } from "preact/hooks";
import type { KeyChange } from "../api/cluster.ts";
import { revertKey } from "../api/keys.ts";
import { mayDo } from "../api/permissions.ts";
import { to } from "../router.ts";
import { recordKeyAction } from "../state/undo.ts";
import { usePermissions } from "../state/permissions.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

type Sides = Pick<KeyChange, "was" | "now" | "lines" | "binary" | "erased">;

/** The name of a key as a link, its folder softer than its own name. */
export function KeyLink({ name }: { readonly name: string }): JSX.Element {
  const cut = name.lastIndexOf("/", name.length - 2) + 1;
  return (
    <a class="code" href={to("key", { name })} data-row>
      <span class="muted">
        <Path of={name.slice(0, cut)} />
      </span>
      {name.slice(cut)}
    </a>
  );
}

/** What a value was, and what it is. */
export function ChangeSummary({ of: { was, now, lines, binary, erased } }: { readonly of: Sides }): JSX.Element {
  // An erased value comes as an empty one.
  const empty = erased ? "erased" : "empty";
  if (now === null) {
    return (
      <>
        <span class="muted code">{was === "" ? empty : was}</span>
        <span class="muted"> → </span>gone
      </>
    );
  }
  if (binary) return <>other bytes</>;
  if (lines > 1) return <>{was === null ? `new, ${lines} lines` : `${lines} lines`}</>;
  return (
    <>
      {was === null ? <span class="muted">new:</span> : <span class="muted code">{was === "" ? empty : was}</span>}
      {was !== null && <span class="muted"> → </span>}
      {was === null && " "}
      <span class="code">{now === "" ? empty : now}</span>
    </>
  );
}

const SHORT_MAX = 16;

interface RevertOptions {
  /** The button is the first choice. */
  readonly isMain?: boolean;
  /** The log index to go back to. Missing: the one before the change. */
  readonly to?: number;
}

/** The button that gives a key back what it had before a change, and the question below it. */
export function useRevert(
  change: KeyChange,
  { isMain = false, to: moment = change.index - 1 }: RevertOptions = {},
): { readonly button: JSX.Element | null; readonly question: JSX.Element | null } {
  const [isDialogOpen, setDialog] = useState(false);
  const { key: name, was, now, lines, index } = change;
  const mayWrite = mayDo(usePermissions({ resource: "kv", name }), "write");
  const isShort = was !== null && was !== "" && lines === 1 && was.length <= SHORT_MAX;
  const label = isShort ? `Put ${was} back…` : "Put back…";
  const what = isShort ? <span class="code">{was}</span> : "its old value";
  const key = <span class="code">{name}</span>;
  return {
    button:
      mayWrite && !(change.erased && was === "") ? (
        <button
          type="button"
          class={isMain ? "" : "text-button"}
          hidden={isDialogOpen}
          aria-label={`${label} ${name}`}
          onClick={() => setDialog(true)}
        >
          {label}
        </button>
      ) : null,
    question: isDialogOpen ? (
      <ConfirmDialog
        confirmLabel="Put it back"
        onConfirm={async () => {
          const done = await revertKey(name, { to: moment, cas: now === null ? 0 : index });
          return recordKeyAction("Put back", { name, index: done, isDeleted: was === null });
        }}
        onClose={() => setDialog(false)}
      >
        {was === null ? (
          <>Delete {key}, which did not exist then?</>
        ) : (
          <>
            Put {what} back into {key}?
          </>
        )}{" "}
        If somebody has changed it since, nothing happens.
      </ConfirmDialog>
    ) : null,
  };
}

/** The name of a key. It wraps behind a slash rather than within a word. */
export function Path({ of: name }: { readonly of: string }): JSX.Element {
  return (
    <>
      {name.split(/(?<=\/)/).map((part, place) => (
        <Fragment key={place}>
          {place > 0 && <wbr />}
          {part}
        </Fragment>
      ))}
    </>
  );
}
