import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { attributesText } from "../../base/attributes-text.ts";
import { authorOf } from "../api/cluster.ts";
import { readVersions, type Version, type Versions } from "../api/keys.ts";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { changeTime, exactTime } from "../text/times.tsx";
import { width } from "./virtual-list.ts";

/**
 * The list is expensive, so it follows only the key's own index: 0 if the key does not exist, undefined while unknown.
 */
export function useVersions(name: string, index: number | undefined): Versions | undefined {
  const { data, reload } = useLive({
    name: `versions ${name}`,
    kind: "acl",
    load: async (abort) => readVersions(name, abort),
  });
  const newest = data?.versions[0];
  const listed = newest === undefined || newest.kind === "delete" ? 0 : newest.modify_index;
  // A cached list may have versions that were erased since.
  useEffect(() => {
    if (data !== undefined) reload();
  }, []);
  useEffect(() => {
    if (data !== undefined && index !== undefined && index !== listed) reload();
  }, [index, data === undefined]);
  return data;
}

export interface VersionListOptions extends Versions {
  readonly name: string;
  /** The index of the shown version; undefined: the current one. */
  readonly shown: number | undefined;
}

/** The versions of a key, beside its value. On a phone it is collapsed. */
export function VersionList({
  name,
  versions,
  more: hasMore,
  complete: isComplete,
  shown,
}: VersionListOptions): JSX.Element | null {
  const isWide = width.value !== "narrow";
  const [last] = versions;
  if (last === undefined) return null;
  return (
    <details class="versions" open={isWide} key={String(isWide)}>
      <summary>
        <h2>Versions</h2>
        <span class="muted">
          {isWide
            ? `${versions.length}${hasMore ? "+" : ""}`
            : `since ${changeTime(last)}${authorOf(last) === "" ? "" : `, ${authorOf(last)}`}`}
        </span>
      </summary>
      <ol>
        {versions.map((version, position) => {
          const [index, by] = [version.modify_index, authorOf(version)];
          const isShown = shown === undefined ? position === 0 : shown === index;
          const at = changeTime(version);
          return (
            <li key={index}>
              <a
                href={to("key", { name, at: position === 0 ? undefined : String(index) })}
                {...(isShown ? { "aria-current": "true" } : {})}
              >
                <span title={version.time === null ? undefined : exactTime(Date.parse(version.time))}>
                  {position === 0 && typeof version.now === "string" ? `Current, since ${at}` : at}
                </span>
                <span class="muted">{by}</span>
                <small class="truncate">
                  <VersionSummary of={version} />
                  {attributesText(version.attributes)}
                </small>
              </a>
            </li>
          );
        })}
      </ol>
      {hasMore && <p class="muted">Older versions are in History.</p>}
      {!hasMore && !isComplete && <p class="muted">Older versions are not retained.</p>}
    </details>
  );
}

const LOCK_CHANGES: Readonly<Record<string, string>> = { lock: "locked", unlock: "unlocked" };

/** A version in one line. It omits the previous text, which is in the next row. */
function VersionSummary({ of: version }: { readonly of: Version }): JSX.Element {
  const { was = null, now = null, lines = 1, time, binary = false, erased = false, dropped = false } = version;
  if (now === null) return <>deleted</>;
  if (erased && now === "") return <>{dropped ? "dropped" : "erased"}</>;
  if (binary) return <>binary value</>;
  const text = <span class="code">{now === "" ? "empty" : now}</span>;
  // What preceded a version from before the history is not known: it was not "new".
  if (was === null && time === null) return text;
  if (was === null) return lines > 1 ? <>new, {lines} lines</> : <>new: {text}</>;
  if (lines > 1 && !dropped) return <>{lines} lines changed</>;
  if (lines === 0) return <>{LOCK_CHANGES[version.kind] ?? "same value"}</>;
  // The summary has only the beginning of a line, without its spacing.
  if (was === now) return <>1 line changed</>;
  return now === "" ? <>1 line removed</> : text;
}
