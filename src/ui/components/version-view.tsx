import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { authorOf } from "../api/cluster.ts";
import { readKey, replaceValue, revertKey, type Key, type Version } from "../api/keys.ts";
import { go, to } from "../router.ts";
import { recordKeyAction } from "../state/undo.ts";
import { useLive } from "../state/live.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { mergeChanges, difference, linesOf } from "../../base/line-diff.ts";
import { useAttempt } from "../state/attempt.ts";
import { showResult } from "../state/result.ts";
import { changeTime } from "../text/times.tsx";
import { UnifiedDiff } from "./unified-diff.tsx";
import { Hunks } from "./hunks.tsx";
import { EmptyState, Placeholder } from "./empty-state.tsx";
import { TextReader } from "./text-editor.tsx";

export interface VersionViewOptions {
  readonly name: string;
  readonly version: Version | undefined;
  readonly index: number;
  /** The current key; undefined: it is deleted. */
  readonly latest: Key | undefined;
  readonly mayWrite: boolean;
}

/** An old version of a key, its diff against the current value, and the button that reverts to it. */
export function VersionView({ name, version, index, latest, mayWrite }: VersionViewOptions): JSX.Element {
  const { data: old, error } = useLive({
    name: `key ${index} ${name}`,
    kind: "past",
    load: async (abort) => readKey(name, abort, index),
  });
  /** The key as it was when the user opened this version. */
  const [seen] = useState(latest);
  const { error: failure, run } = useAttempt();
  if (error !== undefined && version?.erased === true && version.now === "")
    return (
      <EmptyState
        title={version.dropped === true ? "This version was dropped from the history" : "This version was erased"}
      />
    );
  if (old === undefined) return <Placeholder error={error} />;
  const [then, now, before] = [old.value, latest?.value ?? "", seen?.value ?? ""];
  const finish = (write: () => Promise<number>): void =>
    run(async () => {
      const url = location.href;
      showResult(recordKeyAction("Reverted", { name, index: await write(), isDeleted: false }));
      if (url === location.href) go(to("key", { name }));
    });
  const all = (): void => finish(async () => revertKey(name, { to: index, cas: latest?.modify_index ?? 0 }));
  const isChanged = latest?.modify_index !== seen?.modify_index && latest?.value !== seen?.value;
  const both = then === null || !isChanged ? undefined : mergeChanges(before, then, now);
  const lines = then === null ? 1 : linesOf(difference(now, then));
  return (
    <>
      <p class="description">
        {version === undefined ? `Version at index ${index}` : `Version from ${changeTime(version)}`}
        {version !== undefined && authorOf(version) !== "" && `, saved by ${authorOf(version)}`}.
      </p>
      {isChanged && <ConcurrentChange before={before} now={now} />}
      <div class="actions">
        {mayWrite && both !== undefined && latest !== undefined && (
          <button type="button" onClick={() => finish(async () => replaceValue(latest, both))}>
            Revert, but keep this change
          </button>
        )}
        {mayWrite && (lines > 0 || latest?.flags !== old.flags) && (
          <button type="button" class={isChanged ? "" : "primary"} onClick={all}>
            {isChanged
              ? `Revert ${plural(lines, "line")}`
              : latest === undefined
                ? "Restore key"
                : "Revert to this version"}
          </button>
        )}
        {latest !== undefined && (
          <a class="button" href={to("key", { name })}>
            {isChanged ? "Cancel" : "Current version"}
          </a>
        )}
        {failure !== "" && (
          <span class="red" role="alert">
            {failure}.
          </span>
        )}
      </div>
      <VersionDiff name={name} then={then} now={latest === undefined ? undefined : now} />
    </>
  );
}

/** Another client's change, made while the user was viewing an old version. */
function ConcurrentChange({ before, now }: { readonly before: string; readonly now: string }): JSX.Element {
  return (
    <div class="note" role="alert">
      <h2>This key changed while you were viewing it</h2>
      <p>Nothing has been reverted yet. The change:</p>
      <Hunks of={difference(before, now)} whose="theirs" />
    </div>
  );
}

interface VersionDiffOptions {
  readonly name: string;
  /** Null: it is binary. */
  readonly then: string | null;
  /** Undefined: the key is deleted. */
  readonly now: string | undefined;
}

function VersionDiff({ name, then, now }: VersionDiffOptions): JSX.Element {
  if (then === null) return <EmptyState title="This version is binary" />;
  if (now === undefined) return <TextReader text={then} syntax={syntaxOf(name, then)} />;
  const lines = linesOf(difference(now, then));
  return (
    <>
      <h2 class="changes-what">
        {lines === 0 ? "Identical to the current version" : `Reverting changes ${plural(lines, "line")}`}
      </h2>
      <UnifiedDiff was={now} now={then} />
    </>
  );
}
