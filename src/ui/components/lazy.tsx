import type { FunctionComponent, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Placeholder } from "./empty-state.tsx";

/** Long after the first view is drawn, and before the server of the page may be gone. */
const AHEAD_MS = 10_000;

/** A view whose script is loaded after the first view, or when it is opened. `isQuiet`: nothing stands in its place. */
export function lazy<Options extends object = object>(
  load: () => Promise<FunctionComponent<Options>>,
  isQuiet = false,
): FunctionComponent<Options> {
  let known: FunctionComponent<Options> | undefined;
  const get = async (): Promise<FunctionComponent<Options>> => (known ??= await load());
  // If that fails, the view asks again.
  setTimeout(() => void get().catch(() => undefined), AHEAD_MS);
  return function Later(options: Options): JSX.Element | null {
    const [Shown, setShown] = useState(() => known);
    const [error, setError] = useState<Error | undefined>(undefined);
    useEffect(() => {
      if (Shown === undefined)
        get().then(
          (found) => setShown(() => found),
          () => setError(new Error("This part of the page cannot be loaded")),
        );
    }, []);
    if (Shown !== undefined) return <Shown {...options} />;
    return isQuiet ? null : <Placeholder error={error} />;
  };
}
