import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { authorOf } from "../api/cluster.ts";
import { readKey, replaceValue, revertKey, type Key, type Version } from "../api/keys.ts";
import { RequestError } from "../api/request.ts";
import { go, to } from "../router.ts";
import { recordKeyAction } from "../state/undo.ts";
import { useLive } from "../state/live.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { mergeChanges, difference, linesOf } from "../../base/line-diff.ts";
import { useAttempt } from "../state/attempt.ts";
import { showResult } from "../state/result.ts";
import { revertEffects } from "../text/revert-effects.ts";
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
  if (old === undefined || (error !== undefined && isErased(version))) return <NoValue {...{ version, error }} />;
  const [then, now, before] = [old.value, latest?.value ?? "", seen?.value ?? ""];
  const finish = (write: () => Promise<number>): void =>
    run(async () => {
      const url = location.href;
      showResult(recordKeyAction("Reverted", { name, index: await write(), isDeleted: false }));
      if (url === location.href) go(to("key", { name }));
    });
  const all = (): void => finish(async () => revertKey(name, { to: index, cas: latest?.modify_index ?? 0 }));
  const isChanged = latest?.modify_index !== seen?.modify_index && latest?.value !== seen?.value;
  const both = then === null || latest?.value === null || !isChanged ? undefined : mergeChanges(before, then, now);
  const isText = then !== null && latest?.value !== null;
  const effects = revertEffects(old, latest);
  const isIdentical = latest !== undefined && hasSameValue(old, latest) && effects === "";
  const lines = isText ? linesOf(difference(now, then)) : 0;
  const label = latest === undefined ? "Restore key" : "Revert to this version";
  return (
    <>
      <p class="description">
        {version === undefined ? `Version at index ${index}` : `Version from ${changeTime(version)}`}
        {version !== undefined && authorOf(version) !== "" && `, saved by ${authorOf(version)}`}.
      </p>
      {isChanged && <ConcurrentChange before={before} now={now} />}
      {effects !== "" && (
        <p class="effect">
          With this version: <b>{effects}</b>
        </p>
      )}
      <div class="actions">
        {mayWrite && both !== undefined && latest !== undefined && (
          <button type="button" onClick={() => finish(async () => replaceValue(latest, both))}>
            Revert, but keep this change
          </button>
        )}
        {mayWrite && !isIdentical && (
          <button type="button" class={isChanged ? "" : "primary"} onClick={all}>
            {isChanged && lines > 0 ? `Revert ${plural(lines, "line")}` : label}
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
      <VersionDiff {...{ old, latest, isIdentical }} />
    </>
  );
}

function isErased(version: Version | undefined): boolean {
  return version?.erased === true && version.now === "";
}

function NoValue({
  version,
  error,
}: Pick<VersionViewOptions, "version"> & { readonly error: Error | undefined }): JSX.Element {
  if (error !== undefined && isErased(version))
    return (
      <EmptyState
        title={version?.dropped === true ? "This version was dropped from the history" : "This version was erased"}
      />
    );
  if (error instanceof RequestError && error.status === 404)
    return (
      <EmptyState
        title={version?.kind === "delete" ? "The key was deleted in this version" : "The key did not exist then"}
      />
    );
  return <Placeholder error={error} />;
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

function hasSameValue(one: Key, other: Key): boolean {
  return one.value === other.value && one.base64 === other.base64;
}

interface VersionDiffOptions {
  readonly old: Key;
  /** Undefined: the key is deleted. */
  readonly latest: Key | undefined;
  /** The two versions have the same value, flags and TTL. */
  readonly isIdentical: boolean;
}

function VersionDiff({ old, latest, isIdentical }: VersionDiffOptions): JSX.Element {
  const { key, value: then } = old;
  const now = latest?.value ?? null;
  return (
    <>
      {latest !== undefined && (
        <h2 class="changes-what">{isIdentical ? "Identical to the current version" : valueChangeText(old, latest)}</h2>
      )}
      {then === null && <EmptyState title="This version is binary" />}
      {then !== null &&
        (now === null ? <TextReader text={then} syntax={syntaxOf(key, then)} /> : <UnifiedDiff was={now} now={then} />)}
    </>
  );
}

function valueChangeText(old: Key, latest: Key): string {
  if (hasSameValue(old, latest)) return "The value is the same as the current one";
  if (old.value !== null && latest.value !== null)
    return `Reverting changes ${plural(linesOf(difference(latest.value, old.value)), "line")}`;
  return `Reverting replaces ${sizeOf(latest)} with ${sizeOf(old)}`;
}

function sizeOf({ value, size }: Key): string {
  return `${plural(size, "byte")} of ${value === null ? "binary data" : "text"}`;
}
