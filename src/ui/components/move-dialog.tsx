import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { apply } from "../../bulk/apply.ts";
import { check } from "../../bulk/check.ts";
import { transferProblem, transferSteps, type Transfer } from "../../bulk/plan.ts";
import { Run, type Step } from "../../bulk/run.ts";
import { sender, readKey, readKeys, readPrefix } from "../api/bulk-keys.ts";
import { readRows } from "../api/keys.ts";
import { to as addressOf } from "../router.ts";
import { BulkAction } from "../state/bulk-action.ts";
import { useLive } from "../state/live.ts";
import { owned } from "../state/owned.ts";
import { skippedText } from "../text/skipped.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

interface MoveDialogOptions {
  readonly from: string;
  /** A key may end with a slash, too. */
  readonly isPrefix?: boolean;
  readonly onClose: () => void;
}

/** The last move or copy that stopped halfway. The same one continues it, so that one Undo takes back all of it. */
const stopped = owned<{ readonly name: string; readonly action: BulkAction } | undefined>(undefined);

/** Moves or copies a key or a prefix. It never overwrites a key. */
export function MoveDialog({ from, isPrefix = false, onClose }: MoveDialogOptions): JSX.Element {
  const [typed, setTyped] = useState(from);
  const to = targetOf(from, typed);
  const [keepsOld, setKeepsOld] = useState(false);
  return (
    <ConfirmDialog
      confirmLabel={keepsOld ? "Copy" : "Move"}
      fields={
        <>
          <input
            class="code"
            aria-label="New name"
            value={typed}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
          <label class="field">
            <input type="checkbox" checked={keepsOld} onChange={(event) => setKeepsOld(event.currentTarget.checked)} />
            Keep the original
          </label>
        </>
      }
      onConfirm={async (cancelled) =>
        transfer({ from, to, isPrefix, isMove: !keepsOld, mayOverwrite: false }, cancelled)
      }
      onClose={onClose}
    >
      {isPrefix && <PrefixScope prefix={from} verb={keepsOld ? "Copy" : "Move"} />}
      {to !== typed && <b>The new name is {to}. </b>}
      {keepsOld
        ? `The copy has the same ${isPrefix ? "keys" : "value"}, without locks.`
        : `The original ${isPrefix ? "keys are" : "key is"} deleted. Locked keys are skipped.`}{" "}
      TTLs restart. Keys that end with a session or lease are skipped.
    </ConfirmDialog>
  );
}

/** A key that is moved to a prefix keeps its last segment, as a file that is moved to a directory keeps its name. */
function targetOf(from: string, typed: string): string {
  return typed.endsWith("/") ? typed + from.slice(from.lastIndexOf("/") + 1) : typed;
}

function PrefixScope({ prefix, verb }: { readonly prefix: string; readonly verb: string }): JSX.Element {
  const { data } = useLive({
    name: `count ${prefix}`,
    kind: "kv",
    load: async (abort) => readRows({ prefix, offset: 0, limit: 1 }, abort),
  });
  const keys = data === undefined ? "keys" : plural(data.total, "key");
  return (
    <>
      <b>
        {verb} {data?.total === 1 ? "the" : "all"} {keys} under {prefix}?
      </b>{" "}
      A selection or a search does not limit that.{" "}
    </>
  );
}

async function transfer(wanted: Transfer, cancelled: AbortSignal): Promise<void> {
  const { from, to, isPrefix, isMove } = wanted;
  const problem = isPrefix && !to.endsWith("/") ? "The new name must end with /" : transferProblem(wanted);
  if (problem !== undefined) throw new Error(problem);
  const [name, last] = [JSON.stringify(wanted), stopped.peek()];
  const open = isPrefix ? addressOf("kv", { prefix: to }) : addressOf("key", { name: to });
  const action =
    last?.name === name && (await isIntact(last.action.run))
      ? last.action
      : new BulkAction({ verb: isMove ? "Moved" : "Copied", detail: () => ` to ${to}`, open });
  const isDone = await action.perform(cancelled, async (run) => {
    const isWritten = (key: string): boolean => (run.applied.get(key)?.index ?? 0) > 0;
    // What an earlier attempt has written is not moved on, or copied again.
    const sources = (await (isPrefix ? readPrefix(from, cancelled) : readKey(from))).filter(
      ({ entry: { key } }) => !isWritten(isMove ? key : to + key.slice(from.length)),
    );
    const steps = (one: Run): AsyncGenerator<Step> => transferSteps(sources, wanted, one);
    const plan = new Run();
    await check(sender, steps(plan), plan);
    if (plan.keyCount + run.keyCount === 0)
      throw new Error(
        `There is nothing to ${isMove ? "move" : "copy"}. ${skippedText(plan.skipped)}`.trim().slice(0, -1),
      );
    run.forgetSkipped();
    await apply(sender, steps(run), run);
  });
  stopped.value = isDone ? undefined : { name, action };
}

/** Whether all that a stopped run has written is still there. Only then does it count for the next attempt. */
async function isIntact(run: Run): Promise<boolean> {
  if (run.inverse !== undefined) return false;
  await run.settle();
  const written = new Map([...run.applied].filter(([, { index }]) => index > 0));
  const found = await readKeys(new Set(written.keys()));
  return found.filter(({ entry, index }) => written.get(entry.key)?.index === index).length === written.size;
}
