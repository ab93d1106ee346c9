import type { JSX } from "preact";
import type { KeyChange } from "../api/cluster.ts";
import { readKey } from "../api/keys.ts";
import { useLive } from "../state/live.ts";
import { Placeholder } from "./empty-state.tsx";
import { Secret } from "./secret.tsx";
import { UnifiedDiff } from "./unified-diff.tsx";

interface ValueDiffOptions {
  readonly change: KeyChange;
  /** The index of the earlier version. */
  readonly since: number;
}

/** The diff of a key's whole value, of which a list of differences has only the first line. */
export function ValueDiff({ change: { key, was = null, now = null, index }, since }: ValueDiffOptions): JSX.Element {
  const { data, error } = useLive({
    name: `diff ${since} ${index} ${key}`,
    kind: "past",
    load: async (abort) => {
      const valueAt = async (at: number): Promise<string> => (await readKey(key, abort, at)).value ?? "";
      const [before, after] = await Promise.all([
        was === null ? "" : valueAt(since),
        now === null ? "" : valueAt(index),
      ]);
      return { before, after };
    },
  });
  if (data === undefined) return <Placeholder error={error} />;
  return (
    <Secret name={key} texts={[data.before, data.after]}>
      <UnifiedDiff was={data.before} now={data.after} />
    </Secret>
  );
}
