import { signal } from "@preact/signals";
import { identity } from "./token.ts";

/** In the order of selection. The selection survives searching and scrolling. */
export const selectedKeys = signal<ReadonlySet<string>>(new Set());

export function isSelected(key: string): boolean {
  return selectedKeys.value.has(key);
}

export function setSelected(key: string, isOn: boolean): void {
  const next = new Set(selectedKeys.value);
  if (isOn) next.add(key);
  else next.delete(key);
  selectedKeys.value = next;
}

export function clearSelection(): void {
  selectedKeys.value = new Set();
}

// Another token may see other keys.
identity.subscribe(clearSelection);
