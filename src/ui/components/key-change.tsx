import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { KeyChange } from "../api/cluster.ts";
import { putBack } from "../api/keys.ts";
import { mayDo } from "../api/rights.ts";
import { to } from "../router.ts";
import { noteKeyAction } from "../state/actions.ts";
import { useRights } from "../state/rights.ts";
import { Path } from "../text/path.tsx";
import { Question } from "./question.tsx";

type Sides = Pick<KeyChange, "was" | "now" | "lines" | "binary" | "erased">;

/** The name of a key as a link, its folder softer than its own name. */
export function KeyLink({ name }: { readonly name: string }): JSX.Element {
  const cut = name.lastIndexOf("/", name.length - 2) + 1;
  return (
    <a class="code" href={to("key", { name })} data-row>
      <span class="soft">
        <Path of={name.slice(0, cut)} />
      </span>
      {name.slice(cut)}
    </a>
  );
}

/** What a value was, and what it is. */
export function Delta({ of: { was, now, lines, binary, erased } }: { readonly of: Sides }): JSX.Element {
  // An erased value comes as an empty one.
  const empty = erased ? "erased" : "empty";
  if (now === null) {
    return (
      <>
        <span class="soft code">{was === "" ? empty : was}</span>
        <span class="soft"> → </span>gone
      </>
    );
  }
  if (binary) return <>other bytes</>;
  if (lines > 1) return <>{was === null ? `new, ${lines} lines` : `${lines} lines`}</>;
  return (
    <>
      {was === null ? <span class="soft">new:</span> : <span class="soft code">{was === "" ? empty : was}</span>}
      {was !== null && <span class="soft"> → </span>}
      {was === null && " "}
      <span class="code">{now === "" ? empty : now}</span>
    </>
  );
}

const SHORT_MAX = 16;

interface PutBackOptions {
  /** The button is the first choice. */
  readonly isMain?: boolean;
  /** The log index to go back to. Missing: the one before the change. */
  readonly to?: number;
}

/** The button that gives a key back what it had before a change, and the question below it. */
export function usePutBack(
  change: KeyChange,
  { isMain = false, to: moment = change.index - 1 }: PutBackOptions = {},
): { readonly button: JSX.Element | null; readonly question: JSX.Element | null } {
  const [isAsked, setAsked] = useState(false);
  const { key: name, was, now, lines, index } = change;
  const mayWrite = mayDo(useRights({ resource: "kv", name }), "write");
  const isShort = was !== null && was !== "" && lines === 1 && was.length <= SHORT_MAX;
  const label = isShort ? `Put ${was} back…` : "Put back…";
  const what = isShort ? <span class="code">{was}</span> : "its old value";
  const key = <span class="code">{name}</span>;
  return {
    button:
      mayWrite && !(change.erased && was === "") ? (
        <button
          type="button"
          class={isMain ? "" : "plain"}
          hidden={isAsked}
          aria-label={`${label} ${name}`}
          onClick={() => setAsked(true)}
        >
          {label}
        </button>
      ) : null,
    question: isAsked ? (
      <Question
        yes="Put it back"
        onYes={async () => {
          const done = await putBack(name, { to: moment, cas: now === null ? 0 : index });
          return noteKeyAction("Put back", { name, index: done, isDeleted: was === null });
        }}
        onClose={() => setAsked(false)}
      >
        {was === null ? (
          <>Delete {key}, which did not exist then?</>
        ) : (
          <>
            Put {what} back into {key}?
          </>
        )}{" "}
        If somebody has changed it since, nothing happens.
      </Question>
    ) : null,
  };
}
