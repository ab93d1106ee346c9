import type { JSX } from "preact";
import { timeOf } from "../state/index-times.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { Time } from "../text/times.tsx";

/** When the log was at this index. Without a known time the index itself, which still tells older from newer. */
export function IndexTime({ of: index, before = "" }: { readonly of: number; readonly before?: string }): JSX.Element {
  const ms = timeOf(index);
  if (ms !== undefined) return <Time of={ms} before={before} />;
  return (
    <span class="tabular" title="Log index">
      {before}#<GroupedNumber of={index} />
    </span>
  );
}
