import type { Signal } from "@preact/signals";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorMessage } from "../api/request.ts";
import { showFailure } from "./result.ts";
import { detachedWork, progressOf, type Work } from "./running.ts";

export interface Attempt {
  readonly isBusy: boolean;
  /** Why the last run failed. Empty: it did not. */
  readonly error: string;
  /** How far the run in flight has come. Undefined: nothing runs. */
  readonly progress: Signal<string> | undefined;
  /** Does nothing while a run is in flight. */
  readonly run: (work: (cancelled: AbortSignal) => Promise<unknown>, about?: Omit<Work, "cancellation">) => void;
  /** Aborts the signal of the run in flight. */
  readonly cancel: () => void;
}

const ONE_REQUEST = { label: "A request", mayCancel: false };

/**
 * Runs a component's action once at a time. If the component is gone before the action ends, `Notices` shows its
 * progress, its Cancel and its failure.
 */
export function useAttempt(): Attempt {
  const [shown, setShown] = useState<{ readonly running?: Work; readonly error: string }>({ error: "" });
  const { current } = useRef<{ running: Work | undefined; isGone: boolean }>({ running: undefined, isGone: false });
  const detach = (): void => {
    current.isGone = true;
    if (current.running !== undefined) detachedWork.value = [...detachedWork.peek(), current.running];
  };
  useLayoutEffect(() => detach, []);
  const run = async (...[work, about = ONE_REQUEST]: Parameters<Attempt["run"]>): Promise<void> => {
    if (current.running !== undefined) return;
    const running = { ...about, cancellation: new AbortController() };
    current.running = running;
    setShown({ running, error: "" });
    // Closing the tab would leave an import half done.
    const confirmUnload = (event: Event): void => {
      if (current.running !== undefined) event.preventDefault();
    };
    addEventListener("beforeunload", confirmUnload);
    const error = await work(running.cancellation.signal).then(
      () => "",
      // The user has cancelled it.
      (cause: unknown) => (cause instanceof DOMException && cause.name === "AbortError" ? "" : errorMessage(cause)),
    );
    removeEventListener("beforeunload", confirmUnload);
    current.running = undefined;
    detachedWork.value = detachedWork.peek().filter((one) => one !== running);
    if (!current.isGone) setShown({ error });
    else if (error !== "") showFailure(error);
  };
  return {
    isBusy: shown.running !== undefined,
    error: shown.error,
    progress: shown.running && progressOf(shown.running.cancellation.signal),
    run: (work, about) => void run(work, about),
    cancel: () => current.running?.cancellation.abort(),
  };
}
