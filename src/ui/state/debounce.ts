import { useEffect, useState } from "preact/hooks";

const DEBOUNCE_MS = 120;

/** The text once typing has paused, for expensive requests. An empty text is returned at once. */
export function useDebounced(text: string): string {
  const [debounced, setDebounced] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return text === "" ? "" : debounced;
}
