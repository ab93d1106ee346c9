import type { FunctionComponent, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Placeholder } from "./empty-state.tsx";

/** Prefetches well after the first view, so that the script is there if the agent fails later. */
const PREFETCH_MS = 10_000;

/**
 * A component whose script is loaded after the first view, or on first use. `isQuiet`: no placeholder while it loads.
 */
export function lazy<Options extends object = object>(
  load: () => Promise<FunctionComponent<Options>>,
  isQuiet = false,
): FunctionComponent<Options> {
  let loaded: FunctionComponent<Options> | undefined;
  const get = async (): Promise<FunctionComponent<Options>> => (loaded ??= await load());
  // If the prefetch fails, the first use tries again.
  setTimeout(() => void get().catch(() => undefined), PREFETCH_MS);
  return function Lazy(options: Options): JSX.Element | null {
    const [Component, setComponent] = useState(() => loaded);
    const [error, setError] = useState<Error | undefined>(undefined);
    useEffect(() => {
      if (Component === undefined)
        get().then(
          (found) => setComponent(() => found),
          () => setError(new Error("This part of the UI failed to load")),
        );
    }, []);
    if (Component !== undefined) return <Component {...options} />;
    return isQuiet ? null : <Placeholder error={error} />;
  };
}
