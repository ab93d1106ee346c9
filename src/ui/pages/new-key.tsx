import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { writeKey } from "../api/keys.ts";
import { RequestError } from "../api/request.ts";
import { allowedSubprefix } from "../api/permissions.ts";
import { ChangePanel, type Outcome } from "../components/change-panel.tsx";
import { useSyntaxCheck } from "../components/key-editor.tsx";
import { TextEditor } from "../components/text-editor.tsx";
import { Tree } from "../components/tree.tsx";
import { go, page, query, to } from "../router.ts";
import { hasPolled } from "../state/poll.ts";
import { usePermissions } from "../state/permissions.ts";
import { discardDraft, drafts, saveDraft } from "../state/drafts.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { difference } from "../../base/line-diff.ts";

/** No key has an empty name, so the draft of a new key cannot collide with another. */
const DRAFT = "";
const NOTHING = { text: "", base: { value: "", index: 0, flags: "0" } };

interface Attempt {
  readonly outcome: Outcome;
  /** The name, if a key with it already exists. */
  readonly taken: string;
  readonly save: (name: string, value: string) => Promise<void>;
}

function useAttempt(): Attempt {
  const [outcome, setOutcome] = useState<Outcome>({ kind: "none" });
  const [taken, setTaken] = useState("");
  const save = async (name: string, value: string): Promise<void> => {
    setTaken("");
    setOutcome({ kind: "busy" });
    try {
      if (name === "") throw new Error("The key needs a name");
      const index = await writeKey({ name, value, flags: "0", cas: 0 });
      // What was typed meanwhile becomes an edit of the new key.
      const text = drafts.peek().get(DRAFT)?.text ?? value;
      if (text !== value) saveDraft(name, { text, base: { value, index, flags: "0" } });
      discardDraft(DRAFT);
      if (page.peek() === "new-key") go(to("key", { name }));
    } catch (cause) {
      const isTaken = cause instanceof RequestError && cause.code === "cas_conflict";
      if (isTaken) setTaken(name);
      setOutcome(
        isTaken
          ? { kind: "none" }
          : { kind: "failed", message: String(cause instanceof Error ? cause.message : cause) },
      );
    }
  };
  return { outcome, taken, save };
}

export function NewKey(): JSX.Element {
  const prefix = query.value.get("prefix") ?? "";
  const [name, setName] = useState(() => drafts.peek().get(DRAFT)?.name ?? prefix);
  const { outcome, taken, save } = useAttempt();
  const start = allowedSubprefix(usePermissions({ resource: "kv", name: prefix }), "write");
  // Prefill a prefix that the token may write.
  useEffect(() => {
    if (start !== undefined) setName((now) => (now === prefix ? start : now));
  }, [start]);
  const field = useRef<HTMLInputElement>(null);
  const draft = drafts.value.get(DRAFT) ?? NOTHING;
  const rename = (next: string): void => {
    setName(next);
    if (draft.text !== "") saveDraft(DRAFT, { ...draft, name: next });
  };
  const syntax = syntaxOf(name, draft.text);
  const syntaxError = useSyntaxCheck(draft.text, syntax);
  // Runs after the value field has taken the focus on mount. A hidden field cannot be focused, so it waits for the
  // first poll.
  useEffect(() => field.current?.focus(), [hasPolled.value]);
  return (
    <div class="with-tree">
      <Tree open={prefix} here={prefix} />
      <div>
        <h1>New key</h1>
        <form class="bar name-it" onSubmit={(event) => event.preventDefault()}>
          <label class="sr-only" for="name">
            Name
          </label>
          <input
            id="name"
            ref={field}
            class="code"
            value={name}
            placeholder="prefix/name"
            spellcheck={false}
            autocomplete="off"
            autocapitalize="off"
            onInput={(event) => rename(event.currentTarget.value)}
          />
        </form>
        {taken !== "" && (
          <p class="red" role="alert">
            This key already exists. Nothing was changed. <a href={to("key", { name: taken })}>Open it</a>
          </p>
        )}
        <div class="editing">
          <TextEditor
            label="Value of the new key"
            text={draft.text}
            syntax={syntax}
            changed={new Set()}
            errorLine={syntaxError?.line}
            onInput={(text) => saveDraft(DRAFT, { ...NOTHING, text, ...(text === "" ? {} : { name }) })}
          />
          <ChangePanel
            draft={draft}
            mine={difference("", draft.text)}
            {...{ syntax, syntaxError }}
            outcome={outcome}
            isNew
            onSave={(value) => void save(name, value)}
            onClose={() => {
              discardDraft(DRAFT);
              go(to("kv", { prefix }));
            }}
          />
        </div>
      </div>
    </div>
  );
}
