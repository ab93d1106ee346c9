import { signal } from "@preact/signals";

/** Whether the field that finds everything is open. */
export const isPaletteOpen = signal(false);

/** What was typed before the field was there: its script may still be on its way. */
let early = "";

export function bufferKey(key: string): void {
  if (key.length === 1) early += key;
}

export function takeBufferedKeys(): string {
  const typed = early;
  early = "";
  return typed;
}
