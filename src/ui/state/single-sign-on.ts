import { batch, signal } from "@preact/signals";
import { completeOidcLogin, readAuthUrl, type OidcLogin } from "../api/login.ts";
import { errorMessage } from "../api/request.ts";
import { BASE, OIDC_CALLBACK, redirect } from "../router.ts";
import { randomId } from "../text/random-id.ts";
import { drafts, type Draft } from "./drafts.ts";
import { formDrafts, type OpenForms } from "./form-drafts.ts";
import { owner } from "./owned.ts";
import { attention, authError } from "./poll.ts";
import { isLoginOpen, storeToken } from "./token.ts";

const STORAGE_KEY = "konsul-login";

/** What the tab keeps in session storage while it is at the provider. */
interface Pending extends OidcLogin {
  readonly returnTo: string;
  /** Whose drafts these are. */
  readonly owner: string;
  readonly drafts: readonly (readonly [key: string, draft: Draft])[];
  readonly forms: OpenForms;
}

/** Why the last attempt failed. Empty: it did not. */
export const signOnError = signal("");

/** Sends the browser to the provider of an `oidc` method. */
export async function startSignOn(method: string): Promise<void> {
  signOnError.value = "";
  const nonce = randomId();
  try {
    const url = await readAuthUrl({ method, nonce }, `${location.origin}${BASE}${OIDC_CALLBACK}`);
    suspend({ method, nonce });
    location.assign(url);
  } catch (cause) {
    signOnError.value = errorMessage(cause);
  }
}

/** Handles the provider's redirect, and then shows the page at which the login began, or the login form. */
export async function finishSignOn(): Promise<void> {
  const response = location.search;
  // The code and state must not stay in the address bar, nor be reached with Back.
  redirect(location.pathname);
  const pending = resume();
  try {
    if (pending === undefined) throw new Error("This tab did not start the login, or has already completed it");
    const secret = await completeOidcLogin(pending, response);
    batch(() => {
      // Both are results for the previous token.
      attention.value = undefined;
      authError.value = undefined;
      storeToken(secret);
    });
  } catch (cause) {
    signOnError.value = errorMessage(cause);
    isLoginOpen.value = true;
  }
  redirect(pending?.returnTo ?? BASE);
}

/** Moves the drafts to session storage: leaving the page would lose them. */
function suspend(login: OidcLogin): void {
  const pending: Pending = {
    ...login,
    returnTo: `${location.pathname}${location.search}`,
    owner: owner.peek(),
    drafts: [...drafts.peek()],
    forms: formDrafts.peek(),
  };
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(pending));
  } catch {
    throw new Error("The browser cannot store your unsaved edits during the login. Log in from a new tab instead");
  }
  // Otherwise the browser would ask whether to discard them.
  drafts.value = new Map();
  formDrafts.value = {};
}

/** Takes back what `suspend` stored, if anything. */
export function resume(): Pending | undefined {
  const stored = sessionStorage.getItem(STORAGE_KEY);
  if (stored === null) return undefined;
  sessionStorage.removeItem(STORAGE_KEY);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `suspend` wrote it
  const pending = JSON.parse(stored) as Pending;
  owner.value = pending.owner;
  drafts.value = new Map(pending.drafts);
  formDrafts.value = pending.forms;
  return pending;
}
