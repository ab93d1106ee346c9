import type { JSX } from "preact";
import type { BackupStatus } from "../api/cluster.ts";
import { pollError } from "../state/poll.ts";
import { serverTime } from "../state/server-time.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { duration } from "../text/times.tsx";

/** How far continuous backup has come, in a few words. */
export function BackupState({ of: status }: { readonly of: BackupStatus }): JSX.Element {
  const {
    state,
    index,
    shipped_at: at,
    state_index: newest = Infinity,
    waiting_for: waitingFor,
    partial = false,
  } = status;
  if (partial || pollError.value !== undefined) return <>Unknown without the leader</>;
  const failing = <b class="red">Failing</b>;
  if (at === null || index === null || state === "starting")
    return state === "failing" ? failing : <>{waitingFor === null ? "Starting" : `Waiting for the ${waitingFor}`}</>;
  return (
    <>
      {state === "failing" ? <>{failing}. Uploaded</> : "Backed"} up to index <GroupedNumber of={index} />,{" "}
      {duration(serverTime() - Date.parse(at))} ago
      {state !== "failing" && index >= newest && "; no writes since"}
    </>
  );
}
