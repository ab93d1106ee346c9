import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { deleteKeys, exportKeys, transferKeys } from "../api/many-keys.ts";
import { mayDo } from "../api/rights.ts";
import { to as addressOf } from "../router.ts";
import { noteAction, type Action } from "../state/actions.ts";
import { picked, pickNone } from "../state/picked-keys.ts";
import { useRights } from "../state/rights.ts";
import { messageOf } from "../text/message.ts";
import { many } from "../text/numbers.tsx";
import { saveFile } from "../text/save-file.ts";
import { skippedText } from "../text/skipped.ts";
import { Done } from "./done.tsx";
import type { Planned } from "./key-files.tsx";
import { Question } from "./question.tsx";

/** Stands at the end of the window while keys are selected, and after they were deleted. */
export function Selection({ prefix }: { readonly prefix: string }): JSX.Element | null {
  const mayDelete = mayDo(useRights({ resource: "kv", name: prefix }), "delete");
  const [isAsked, setAsked] = useState(false);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const [problem, setProblem] = useState("");
  const names = picked.value;
  if (names.size === 0) {
    return done === undefined ? null : (
      <div class="selection">
        <Done key={done.at} action={done} onClose={() => setDone(undefined)} />
      </div>
    );
  }
  const save = (): void => {
    setProblem("");
    exportKeys("", names).then(
      ({ file, skipped }) => {
        saveFile(file, "keys.jsonl");
        return setProblem(skippedText(skipped).slice(0, -1));
      },
      (cause: unknown) => setProblem(messageOf(cause)),
    );
  };
  return (
    <div class="selection">
      <div class="acts">
        <b role="status">{many(names.size, "key")} selected</b>
        <button type="button" onClick={save}>
          Export
        </button>
        {mayDelete && (
          <button type="button" onClick={() => setAsked(true)}>
            Delete…
          </button>
        )}
        <button type="button" class="plain" onClick={pickNone}>
          Clear
        </button>
        {problem !== "" && (
          <span class="red" role="alert">
            {problem}.
          </span>
        )}
      </div>
      {isAsked && (
        <Question
          yes="Delete"
          onYes={async () => {
            const undo = await deleteKeys(names);
            setDone(noteAction({ text: `Deleted ${many(names.size, "key")}`, name: "", undo }));
            pickNone();
          }}
          onClose={() => setAsked(false)}
        >
          Delete {many(names.size, "key")}? You can put them back for some days.
        </Question>
      )}
    </div>
  );
}

interface ImportQuestionOptions {
  readonly planned: Planned | Error;
  readonly onClose: () => void;
}

export function ImportQuestion({ planned, onClose }: ImportQuestionOptions): JSX.Element {
  if (planned instanceof Error) {
    return (
      <div class="sure" role="alert">
        <p>{planned.message}. Nothing was changed.</p>
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    );
  }
  const { name, isConsul, plan } = planned;
  const { added, changed, same } = plan;
  return (
    <Question
      yes="Import"
      onYes={async () =>
        noteAction({ text: `Imported ${many(added + changed, "key")}`, name: "", undo: await plan.run() })
      }
      onClose={onClose}
    >
      {name}
      {isConsul && ", written by Consul,"} adds {many(added, "key")} and changes {changed}. {same}{" "}
      {same === 1 ? "is" : "are"} the same already. {skippedText(plan.skipped)}
    </Question>
  );
}

interface MoveQuestionOptions {
  /** A key, or a folder with the slash at its end. */
  readonly from: string;
  readonly onClose: () => void;
}

/** Gives a key or a folder another name, or makes a copy. */
export function MoveQuestion({ from, onClose }: MoveQuestionOptions): JSX.Element {
  const [to, setTo] = useState(from);
  const [keepsOld, setKeepsOld] = useState(false);
  const isFolder = from.endsWith("/");
  return (
    <Question
      yes={keepsOld ? "Copy" : "Move"}
      fields={
        <>
          <input
            class="code"
            aria-label="New name"
            value={to}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => setTo(event.currentTarget.value)}
          />
          <label class="field">
            <input type="checkbox" checked={keepsOld} onChange={(event) => setKeepsOld(event.currentTarget.checked)} />
            Keep the old one
          </label>
        </>
      }
      onYes={async () => {
        const { undo, skipped } = await transferKeys({ from, to, keepsOld });
        const open = isFolder ? addressOf("kv", { prefix: to }) : addressOf("key", { name: to });
        return noteAction({
          text: `${keepsOld ? "Copied" : "Moved"} to ${to}`,
          name: "",
          open,
          undo,
          note: skippedText(skipped),
        });
      }}
      onClose={onClose}
    >
      {keepsOld
        ? `The copy has the same ${isFolder ? "keys" : "value"}.`
        : "Whoever reads the old name finds nothing there."}{" "}
      A TTL starts again. Locks and keys attached to a lease are skipped.
    </Question>
  );
}
