import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { revertKey, readKey, writeKey, type Key, type Version } from "../api/keys.ts";
import { go, to } from "../router.ts";
import { recordKeyAction, type Action } from "../state/undo.ts";
import { useLive } from "../state/live.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { mergeChanges, difference } from "../text/diff.ts";
import { errorMessage } from "../api/request.ts";
import { plural } from "../text/numbers.tsx";
import { changeTime } from "../text/times.tsx";
import { UnifiedDiff } from "./unified-diff.tsx";
import { Hunks, linesOf } from "./hunks.tsx";
import { EmptyState, Placeholder } from "./empty-state.tsx";
import { TextReader } from "./text-editor.tsx";

export interface VersionViewOptions {
  readonly name: string;
  readonly version: Version | undefined;
  readonly index: number;
  /** The key as it is now; undefined: it is deleted. */
  readonly latest: Key | undefined;
  readonly mayWrite: boolean;
  readonly onDone: (action: Action) => void;
}

/** What it would change to put an old version back, and the button that does it. */
export function VersionView({ name, version, index, latest, mayWrite, onDone }: VersionViewOptions): JSX.Element {
  const { data: old, error } = useLive({
    name: `key ${index} ${name}`,
    kind: "past",
    load: async (left) => readKey(name, left, index),
  });
  /** The key as it was when the reader opened this version. */
  const [seen] = useState(latest);
  const [failure, setFailure] = useState("");
  if (error !== undefined && version?.erased === true && version.now === "")
    return <EmptyState title="This version was erased" />;
  if (old === undefined) return <Placeholder error={error} />;
  const [then, now, before] = [old.value, latest?.value ?? "", seen?.value ?? ""];
  const finish = (write: () => Promise<number>): void => {
    setFailure("");
    const attempt = async (): Promise<void> => {
      const done = await write();
      onDone(recordKeyAction("Put back", { name, index: done, isDeleted: false }));
      go(to("key", { name }));
    };
    attempt().catch((cause: unknown) => setFailure(errorMessage(cause)));
  };
  const all = (): void => finish(async () => revertKey(name, { to: index, cas: latest?.modify_index ?? 0 }));
  const isChanged = seen !== undefined && latest?.modify_index !== seen.modify_index && latest?.value !== seen.value;
  const both = then === null || !isChanged ? undefined : mergeChanges(before, then, now);
  const lines = then === null ? 1 : linesOf(difference(now, then));
  return (
    <>
      <p class="description">
        As it was from {version === undefined ? "then" : changeTime(version)} on
        {version !== undefined && version.by_name !== "" && `, saved by ${version.by_name}`}.
      </p>
      {isChanged && <Changed before={before} now={now} />}
      <div class="actions">
        {mayWrite && both !== undefined && (
          <button
            type="button"
            onClick={() =>
              finish(async () => writeKey({ name, value: both, flags: old.flags, cas: latest?.modify_index ?? 0 }))
            }
          >
            Keep this, put the rest back
          </button>
        )}
        {mayWrite && (lines > 0 || latest === undefined) && (
          <button type="button" class={isChanged ? "" : "primary"} onClick={all}>
            {isChanged ? `Put all ${plural(lines, "line")} back` : latest === undefined ? "Put it back" : "Put this back"}
          </button>
        )}
        {latest !== undefined && (
          <a class="button" href={to("key", { name })}>
            {isChanged ? "Leave it" : "Back to now"}
          </a>
        )}
        {failure !== "" && (
          <span class="red" role="alert">
            {failure}.
          </span>
        )}
      </div>
      <Then name={name} then={then} now={latest === undefined ? undefined : now} />
    </>
  );
}

/** Somebody else's change, made while the reader looked at an old version. */
function Changed({ before, now }: { readonly before: string; readonly now: string }): JSX.Element {
  return (
    <div class="note" role="alert">
      <h2>This key changed while you were reading</h2>
      <p>Nothing has been put back yet. This is what changed:</p>
      <Hunks of={difference(before, now)} whose="theirs" />
    </div>
  );
}

interface ThenOptions {
  readonly name: string;
  /** Null: it is no text. */
  readonly then: string | null;
  /** Undefined: the key is deleted. */
  readonly now: string | undefined;
}

function Then({ name, then, now }: ThenOptions): JSX.Element {
  if (then === null) return <EmptyState title="This version is not text" />;
  if (now === undefined) return <TextReader text={then} syntax={syntaxOf(name, then)} />;
  const lines = linesOf(difference(now, then));
  return (
    <>
      <h2 class="changes-what">
        {lines === 0 ? "It is the same as now" : `Putting it back changes ${plural(lines, "line")}`}
      </h2>
      <UnifiedDiff was={now} now={then} />
    </>
  );
}
