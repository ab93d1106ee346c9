import { Fragment, type JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Highlighted, HIGHLIGHTED_MAX, type Syntax } from "../text/highlight.tsx";
import { withLineEnds } from "../text/line-ends.ts";

export interface TextEditorOptions {
  readonly label: string;
  readonly text: string;
  /** The stored value, if there is one. */
  readonly stored?: string;
  readonly syntax: Syntax;
  /** The lines that differ from the stored value, numbered from 1 like `errorLine`. */
  readonly changed: ReadonlySet<number>;
  readonly errorLine: number | undefined;
  readonly onInput: (text: string) => void;
}

/** Whether a textarea can size itself to its content. If not, a hidden copy of the text does that. */
const IS_GROWING = CSS.supports("field-sizing", "content");

/** A textarea over a highlighted copy of its text. */
export function TextEditor(options: TextEditorOptions): JSX.Element {
  const { label, text, stored, syntax, changed, errorLine, onInput } = options;
  const field = useRef<HTMLTextAreaElement>(null);
  // A layout effect, so that the next keystroke goes into the text.
  useLayoutEffect(() => {
    field.current?.focus({ preventScroll: true });
    field.current?.setSelectionRange(0, 0);
  }, []);
  const isRaw = text.length > HIGHLIGHTED_MAX;
  return (
    <div class="value">
      <LineNumbers text={text} changed={changed} errorLine={errorLine} />
      <div class="text">
        <div class={`layers ${isRaw ? "raw" : ""}`}>
          {!(isRaw && IS_GROWING) && (
            <pre aria-hidden="true" class={isRaw ? "unseen" : ""}>
              <Highlighted value={text} syntax={syntax} />
            </pre>
          )}
          <textarea
            ref={field}
            aria-label={label}
            placeholder="Value"
            value={text.replaceAll(/\r\n?/g, "\n")}
            spellcheck={false}
            autocapitalize="off"
            autocomplete="off"
            onInput={(event) => onInput(withLineEnds(text, event.currentTarget.value, stored))}
          />
        </div>
      </div>
    </div>
  );
}

/** The read-only counterpart. */
export function TextReader({ text, syntax }: { readonly text: string; readonly syntax: Syntax }): JSX.Element {
  return (
    <div class="value">
      <LineNumbers text={text} changed={new Set()} errorLine={undefined} />
      <div class="text" tabIndex={0} role="region" aria-label="Value">
        <div class="layers">
          <pre>
            <Highlighted value={text} syntax={syntax} />
          </pre>
        </div>
      </div>
    </div>
  );
}

function LineNumbers({
  text,
  changed,
  errorLine,
}: Pick<TextEditorOptions, "text" | "changed" | "errorLine">): JSX.Element {
  const count = text.split("\n").length;
  const marked = [...new Set([...changed, ...(errorLine === undefined ? [] : [errorLine])])].toSorted((a, b) => a - b);
  // One text node for all numbers between two marks: 50,000 elements would slow down each keystroke.
  return (
    <div class="lines" aria-hidden="true">
      {marked.map((line, position) => (
        <Fragment key={line}>
          {numbers((marked[position - 1] ?? 0) + 1, line)}
          {line === errorLine ? <i>{line}</i> : <b>{line}</b>}
          {"\n"}
        </Fragment>
      ))}
      {numbers((marked.at(-1) ?? 0) + 1, count + 1)}
    </div>
  );
}

/** The numbers from `from` to before `to`, one per line. */
function numbers(from: number, to: number): string {
  return Array.from({ length: Math.max(0, to - from) }, (_, at) => `${from + at}\n`).join("");
}
