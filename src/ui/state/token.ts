import { batch, signal, computed } from "@preact/signals";

const STORAGE_KEY = "konsul-token";
/** Local storage has a mark of the last logout in any tab, and session storage that of the last one that this tab knows. */
const LOGOUT_KEY = "konsul-logout";

/**
 * The secret of this tab's token. Open tabs share it with new ones. It is in session storage only, so it is gone with
 * the last tab.
 */
export const token = signal(sessionStorage.getItem(STORAGE_KEY) ?? "");

/** A broadcast channel reaches only tabs of the same origin. */
const tabs = new BroadcastChannel(STORAGE_KEY);

/** An empty message asks for a token, a text offers one, and a list names one that has logged out, and the mark. */
tabs.addEventListener("message", ({ data }: MessageEvent<string | readonly [string, string]>) => {
  if (typeof data !== "string") {
    if (data[0] === token.peek()) storeToken("");
    sessionStorage.setItem(LOGOUT_KEY, data[1]);
  } else if (data === "") {
    if (token.peek() !== "") tabs.postMessage(token.peek());
  } else if (acceptsToken()) storeToken(data);
});

/** A tab that has a token keeps it: it may differ on purpose. One that has logged out stores an empty one. */
function acceptsToken(): boolean {
  return sessionStorage.getItem(STORAGE_KEY) === null;
}

if (acceptsToken()) tabs.postMessage("");

export function storeToken(secret: string): void {
  sessionStorage.setItem(STORAGE_KEY, secret);
  sessionStorage.setItem(LOGOUT_KEY, localStorage.getItem(LOGOUT_KEY) ?? "");
  batch(() => {
    token.value = secret;
    impersonation.value = undefined;
    isLoginOpen.value = false;
  });
}

/** Removes this tab's token from all tabs. */
export function forgetToken(): void {
  const mark = String(Date.now());
  localStorage.setItem(LOGOUT_KEY, mark);
  tabs.postMessage([token.peek(), mark]);
  storeToken("");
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

/**
 * A tab that showed another page, or was closed, got no message of a logout. It drops any token: the mark does not say
 * which one has logged out, because nothing that follows from a secret may outlive the tabs.
 */
function applyMissedLogout(): void {
  const isMissed = (localStorage.getItem(LOGOUT_KEY) ?? "") !== (sessionStorage.getItem(LOGOUT_KEY) ?? "");
  if (isMissed && token.peek() !== "") storeToken("");
}

applyMissedLogout();
// Back may restore the page from the browser's cache.
addEventListener("pageshow", applyMissedLogout);
