import type { JSX } from "preact";
import { attention } from "../state/poll.ts";
import { duration, timeOfDay } from "../text/times.tsx";

/** Precedes the output of a check whose node has been unreachable since this time. Null: the output is current. */
export function StaleResult({ since = null }: { readonly since: string | null | undefined }): JSX.Element | null {
  if (since === null) return null;
  const ms = Date.parse(since);
  const age = duration(Date.parse(attention.value?.now ?? since) - ms);
  return (
    <span class="block">
      <b>Node unreachable</b> for {age}. Last result, from before {timeOfDay(ms)}:
    </span>
  );
}
