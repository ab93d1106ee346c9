import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorMessage } from "../api/request.ts";
import { showFailure } from "./result.ts";

export interface Attempt {
  readonly isBusy: boolean;
  /** Why the last run failed. Empty: it did not. */
  readonly error: string;
  /** Does nothing while a run is in flight. */
  readonly run: (work: () => Promise<unknown>) => void;
}

/** Runs a component's action once at a time. If the component is gone when it fails, `Layout` shows the failure. */
export function useAttempt(): Attempt {
  const [shown, setShown] = useState({ isBusy: false, error: "" });
  const { current } = useRef({ isBusy: false, isGone: false });
  useLayoutEffect(() => () => void (current.isGone = true), []);
  const run = async (work: () => Promise<unknown>): Promise<void> => {
    if (current.isBusy) return;
    current.isBusy = true;
    setShown({ isBusy: true, error: "" });
    // Closing the tab would leave an import half done.
    const confirmUnload = (event: Event): void => void (current.isBusy && event.preventDefault());
    addEventListener("beforeunload", confirmUnload);
    const error = await work().then(
      () => "",
      // The user has cancelled it.
      (cause: unknown) => (cause instanceof DOMException && cause.name === "AbortError" ? "" : errorMessage(cause)),
    );
    removeEventListener("beforeunload", confirmUnload);
    current.isBusy = false;
    if (!current.isGone) setShown({ isBusy: false, error });
    else if (error !== "") showFailure(error);
  };
  return { ...shown, run: (work) => void run(work) };
}
