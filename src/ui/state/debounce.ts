import { useEffect, useState } from "preact/hooks";

const DEBOUNCE_MS = 120;

/** The text once typing has paused, for questions that take the server some work. Empty at once. */
export function useDebounced(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return text === "" ? "" : settled;
}
