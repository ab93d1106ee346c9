import { type JSX, Fragment } from "preact";
import { attributesText } from "../../base/attributes-text.ts";
import type { KeyChange } from "../api/cluster.ts";
import { to } from "../router.ts";
import { impersonation } from "../state/token.ts";
import { changedWords } from "../text/changed-words.ts";
import { lazy } from "./lazy.tsx";
import { Marked } from "./marked.tsx";
import { Secret } from "./secret.tsx";
import { useDialog } from "./use-dialog.tsx";

const RevertDialog = lazy(async () => (await import("./revert-dialog.tsx")).RevertDialog, true);

type Sides = Pick<KeyChange, "was" | "now" | "lines" | "binary" | "erased" | "dropped" | "attributes">;

/** A link to a key, with its prefix muted. */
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

/** A change in one line: the old and the new value, and what else has changed. */
export function ChangeSummary({ name, of: sides }: { readonly name: string; readonly of: Sides }): JSX.Element {
  return (
    <>
      <ValueSummary name={name} of={sides} />
      {attributesText(sides.attributes)}
    </>
  );
}

function ValueSummary({
  name,
  of: { was = null, now = null, lines = 1, binary = false, erased = false, dropped = false },
}: {
  readonly name: string;
  readonly of: Sides;
}): JSX.Element {
  // An erased or dropped value arrives as an empty one.
  const empty = dropped ? "dropped" : erased ? "erased" : "empty";
  if (now === null) {
    return (
      <>
        <Secret name={name} texts={[was]}>
          <span class="muted code">{was === "" ? empty : was}</span>
        </Secret>
        <span class="muted"> → </span>deleted
      </>
    );
  }
  if (lines === 0 && was !== null && !erased) return <>same value</>;
  if (binary) return <>binary value changed</>;
  if (lines > 1 && !dropped) return <>{was === null ? `new, ${lines} lines` : `${lines} lines changed`}</>;
  // The summary has only the beginning of a line, without its spacing.
  if (lines === 1 && was === now && !erased) return <>1 line changed</>;
  const parts = changedWords(was ?? "", now);
  return (
    <>
      {was === null && <span class="muted">new: </span>}
      <Secret name={name} texts={[was, now]}>
        {was !== null && <span class="muted code">{was === "" ? empty : <Marked of={parts.was} />}</span>}
        {was !== null && <span class="muted"> → </span>}
        <span class="code">{now === "" ? empty : <Marked of={parts.now} />}</span>
      </Secret>
    </>
  );
}

interface RevertOptions {
  /** The index to revert to. Default: the one before the change. */
  readonly to?: number;
}

/** A button that reverts a change, and its confirmation dialog. */
export function useRevert(
  change: KeyChange,
  { to: target = change.index - 1 }: RevertOptions = {},
): { readonly button: JSX.Element | null; readonly dialog: JSX.Element | null } {
  const dialog = useDialog();
  const { key: name, was = null } = change;
  const mayWrite = change.read_only !== true && impersonation.value === undefined;
  const verb = was === null ? "Delete" : "Revert";
  const confirmation = (onClose: () => void): JSX.Element => <RevertDialog {...{ change, onClose }} to={target} />;
  return {
    button:
      mayWrite && !(change.erased === true && was === "") ? (
        <button
          type="button"
          class="text-button"
          hidden={dialog.isOpen}
          aria-label={`${verb} ${name}`}
          onClick={() => dialog.open(confirmation)}
        >
          {verb}…
        </button>
      ) : null,
    dialog: dialog.element,
  };
}

/** A key name that wraps after a slash rather than within a word. */
export function Path({ of: name }: { readonly of: string }): JSX.Element {
  return (
    <>
      {name.split(/(?<=\/)/).map((part, position) => (
        <Fragment key={position}>
          {position > 0 && <wbr />}
          {part}
        </Fragment>
      ))}
    </>
  );
}
