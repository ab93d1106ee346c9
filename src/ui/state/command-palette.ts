import { signal } from "@preact/signals";

export const isPaletteOpen = signal(false);

/** Keystrokes that arrive while the palette's script is still loading. Enter is a newline. */
let buffered = "";

export function bufferKey(key: string): void {
  if (key === "Enter") buffered += "\n";
  else if (key.length === 1) buffered += key;
}

export function takeBufferedKeys(): string {
  const typed = buffered;
  buffered = "";
  return typed;
}
