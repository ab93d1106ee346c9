import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { revertPrefix, type Reverted } from "../api/history.ts";
import { mayDo } from "../api/rights.ts";
import { Done } from "../components/done.tsx";
import { Question } from "../components/question.tsx";
import { noteAction, type Action } from "../state/actions.ts";
import { useRights } from "../state/rights.ts";
import { messageOf } from "../text/message.ts";
import { many } from "../text/numbers.tsx";
import { skippedText } from "../text/skipped.ts";
import { when } from "../text/times.tsx";

interface RevertAllOptions {
  readonly prefix: string;
  /** The indexes that are compared. */
  readonly since: number;
  readonly until: number;
  /** The time of `since`. */
  readonly from: number;
  /** The keys that differ; 0: no button. The result of a revert stays, although nothing differs after it. */
  readonly count: number;
}

/** Reverts all keys that differ. The question shows the counts of a dry run, and the revert uses its indexes. */
export function RevertAll({ prefix, since, until, from, count }: RevertAllOptions): JSX.Element | null {
  const mayWrite = mayDo(useRights({ resource: "kv", name: prefix }), "write");
  const [plan, setPlan] = useState<(Reverted & { readonly run: () => Promise<Reverted> }) | undefined>(undefined);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const [problem, setProblem] = useState("");
  if (!mayWrite || (count === 0 && done === undefined && plan === undefined)) return null;
  const range = { prefix, to: since, until };
  const preview = (): void => {
    setProblem("");
    setDone(undefined);
    revertPrefix(range, true).then(
      (found) => setPlan({ ...found, run: async () => revertPrefix(range) }),
      (cause: unknown) => setProblem(messageOf(cause)),
    );
  };
  const run = async (): Promise<void> => {
    if (plan === undefined) return;
    const result = await plan.run();
    const undo = async (): Promise<unknown> => result.undo && revertPrefix({ prefix, ...result.undo });
    const text = `${many(result.reverted, "key")} put back (${countsText(result)})`;
    setDone(noteAction({ text, name: "", undo, note: skippedText(result.skipped) }));
  };
  return (
    <div class="bar">
      <button type="button" hidden={plan !== undefined || count === 0} onClick={preview}>
        Put all {count} keys back…
      </button>
      {plan !== undefined && (
        <Question yes={`Put ${many(plan.reverted, "key")} back`} onYes={run} onClose={() => setPlan(undefined)}>
          Put {many(plan.reverted, "key")} back as they were at {when(from)}? Result: {countsText(plan)}.{" "}
          {skippedText(plan.skipped)}
        </Question>
      )}
      {done !== undefined && <Done key={done.at} action={done} onClose={() => setDone(undefined)} />}
      {problem !== "" && (
        <span class="red" role="alert">
          {problem}.
        </span>
      )}
    </div>
  );
}

function countsText({ created, changed, deleted }: Reverted): string {
  return `${created} created, ${changed} changed, ${deleted} deleted`;
}
