import type { JSX } from "preact";
import { timeOf } from "../state/index-times.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { Time } from "../text/times.tsx";

/** The time of a log index. If that is unknown, the index itself, which still shows the order. */
export function IndexTime({ of: index, before = "" }: { readonly of: number; readonly before?: string }): JSX.Element {
  const ms = timeOf(index);
  if (ms !== undefined) return <Time of={ms} before={before} />;
  return (
    <span class="tabular" title="Log index">
      {before}#<GroupedNumber of={index} />
    </span>
  );
}
