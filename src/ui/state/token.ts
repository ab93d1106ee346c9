import { signal, computed } from "@preact/signals";

const STORAGE_KEY = "konsul-token";

/**
 * The secret of this tab's token. Open tabs share it with new ones. It is in session storage only, so it is gone with
 * the last tab.
 */
export const token = signal(sessionStorage.getItem(STORAGE_KEY) ?? "");

/** A broadcast channel reaches only tabs of the same origin. */
const tabs = new BroadcastChannel(STORAGE_KEY);

tabs.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
  if (data === "" && token.peek() !== "") tabs.postMessage(token.peek());
  // A tab that has a token keeps it: it may differ on purpose.
  else if (typeof data === "string" && data !== "" && token.peek() === "" && !isLoggedOut) storeToken(data);
});

let isLoggedOut = false;

if (token.peek() === "") tabs.postMessage("");

export function storeToken(secret: string): void {
  token.value = secret;
  isLoggedOut = secret === "";
  isLoginOpen.value = false;
  if (secret === "") sessionStorage.removeItem(STORAGE_KEY);
  else sessionStorage.setItem(STORAGE_KEY, secret);
}

/** An anonymous user has asked for the login form. */
export const isLoginOpen = signal(false);

export interface Impersonation {
  readonly accessor: string;
  readonly name: string;
  /** The name of the user's own token. */
  readonly own: string;
}

/** The token as which the user views the UI, read-only; undefined: their own. */
export const impersonation = signal<Impersonation | undefined>(undefined);

/** Identifies the permissions of all requests. When it changes, nothing that was loaded before may be shown. */
export const identity = computed(() => `${token.value} ${impersonation.value?.accessor ?? ""}`);
