import { signal, computed } from "@preact/signals";

const STORAGE_KEY = "konsul-token";

/**
 * The secret of this tab's token. Open tabs of this browser hand it to a new one. It is stored with the tab alone, and
 * forgotten with the last of them.
 */
export const token = signal(sessionStorage.getItem(STORAGE_KEY) ?? "");

/** Only pages of this server hear each other here. */
const tabs = new BroadcastChannel(STORAGE_KEY);

tabs.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
  if (data === "" && token.peek() !== "") tabs.postMessage(token.peek());
  // A tab that has a token keeps it: it may be another one on purpose.
  else if (typeof data === "string" && data !== "" && token.peek() === "" && !isForgotten) storeToken(data);
});

/** The reader asked this tab to forget its token. */
let isForgotten = false;

if (token.peek() === "") tabs.postMessage("");

export function storeToken(secret: string): void {
  token.value = secret;
  isForgotten = secret === "";
  if (secret === "") sessionStorage.removeItem(STORAGE_KEY);
  else sessionStorage.setItem(STORAGE_KEY, secret);
}

export interface Impersonation {
  readonly accessor: string;
  readonly name: string;
  /** The name of the reader's own token. */
  readonly own: string;
}

/** The token with whose eyes the reader looks at the page; undefined: the own one. Nothing can be changed meanwhile. */
export const impersonation = signal<Impersonation | undefined>(undefined);

/** With whose rights the server answers. When it changes, nothing that was read before may be shown. */
export const identity = computed(() => `${token.value} ${impersonation.value?.accessor ?? ""}`);
