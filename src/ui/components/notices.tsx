import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { result } from "../state/result.ts";
import { detachedWork, progressOf, type Work } from "../state/running.ts";
import { ResultNotice } from "./result-notice.tsx";

/** The running work and the last result, at the bottom of every page. `isOwner`: the user's own results may be shown. */
export function Notices({ isOwner }: { readonly isOwner: boolean }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const setHeight = (): void => document.body.style.setProperty("--result-height", `${box.current?.offsetHeight}px`);
    const observer = new ResizeObserver(setHeight);
    if (box.current !== null) observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  const last = result.value;
  return (
    <div ref={box} class="notices">
      {detachedWork.value.length > 0 && (
        <aside class="dialog result" aria-label="Running work">
          {detachedWork.value.map((work) => (
            <RunningWork key={work} of={work} />
          ))}
        </aside>
      )}
      {last !== undefined && (isOwner || last.isPublic === true) && <ResultNotice key={last} of={last} />}
    </div>
  );
}

function RunningWork({ of: { label, cancellation, mayCancel } }: { readonly of: Work }): JSX.Element {
  const [isCancelled, setCancelled] = useState(cancellation.signal.aborted);
  const cancel = (): void => {
    cancellation.abort();
    setCancelled(true);
  };
  return (
    <div class="actions">
      <b role="status">
        {isCancelled ? "Stopping" : "Still running"}: {label}
      </b>
      <span class="muted tabular">{progressOf(cancellation.signal)}</span>
      {mayCancel && !isCancelled && (
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      )}
    </div>
  );
}
