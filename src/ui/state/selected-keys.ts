import { owned } from "./owned.ts";
import { identity } from "./token.ts";

/** In the order of selection. The selection survives searching and scrolling. */
export const selectedKeys = owned<ReadonlySet<string>>(new Set());

export function isSelected(key: string): boolean {
  return selectedKeys.value.has(key);
}

export function setSelected(keys: readonly string[], isOn: boolean): void {
  const next = new Set(selectedKeys.value);
  for (const key of keys) {
    if (isOn) next.add(key);
    else next.delete(key);
  }
  selectedKeys.value = next;
}

export function clearSelection(): void {
  selectedKeys.value = new Set();
}

// Another token may see other keys.
identity.subscribe(clearSelection);
