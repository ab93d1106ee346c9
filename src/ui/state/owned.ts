// What a user has typed, selected or done in this tab. It outlives an expired token, and must not reach the next user.
import { batch, computed, signal, type Signal } from "@preact/signals";
import { hasAcls } from "./permissions.ts";
import { attention } from "./poll.ts";
import { token } from "./token.ts";

const parts = new Map<Signal<unknown>, unknown>();

/** A signal that is reset to `empty` by a logout, and when another user logs in. */
export function owned<T>(empty: T): Signal<T> {
  const part = signal(empty);
  parts.set(part, empty);
  return part;
}

export function emptyOwned(): void {
  batch(() => {
    for (const [part, empty] of parts) part.value = empty;
  });
}

/** The auth method and subject of the owner's login. Empty: the owner's token identifies nobody. */
export const owner = signal("");
/** The token that may see the owned signals. `hand-over.ts` decides about another one. */
export const ownerToken = signal(token.peek());

/** While it is true, nothing that is owned may be shown. */
export const isHandingOver = computed(
  () => ownerToken.value !== token.value && (attention.value === undefined || hasAcls()),
);

token.subscribe((secret) => {
  if (secret === ownerToken.peek()) return;
  if (secret === "") emptyOwned();
  if ([...parts].some(([part, empty]) => part.peek() !== empty)) return;
  owner.value = "";
  ownerToken.value = secret;
});
