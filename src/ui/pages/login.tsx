import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { Command } from "../components/copy.tsx";
import { lazy } from "../components/lazy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { clearCache } from "../state/live.ts";
import { attention, poll, authError, rejectedIdentity } from "../state/poll.ts";
import { identity, isLoginOpen, storeToken, token } from "../state/token.ts";

const SingleSignOn = lazy(async () => (await import("../components/single-sign-on.tsx")).SingleSignOn, true);

/** Offers single sign-on, and asks for a token. The URL is kept, so that a shared link opens its page after the login. */
export function Login(): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const [isEntered, setEntered] = useState(false);
  const isJudged = authError.value !== undefined && rejectedIdentity.value === identity.value;
  const isInvalid = token.value !== "" && isJudged;
  const isRejected = isInvalid && isEntered;
  const logIn = (event: Event): void => {
    event.preventDefault();
    setEntered(true);
    clearCache();
    // A token copied from a chat or a document may contain invisible characters.
    storeToken(field.current?.value.replaceAll(/\p{Cf}/gu, "").trim() ?? "");
    poll();
  };
  return (
    <div class="login">
      <h1>Log in to {attention.value?.cluster ?? "Konsul"}</h1>
      {isInvalid && !isEntered && <p role="status">Your token has expired or was deleted. Unsaved edits are kept.</p>}
      <SingleSignOn />
      <p class="description">Enter an ACL token. The browser keeps it until you close the last tab of the UI.</p>
      <form onSubmit={logIn}>
        <label for="token">Token</label>
        <div class="row">
          <input
            id="token"
            ref={field}
            class="code"
            type="password"
            autocomplete="off"
            spellcheck={false}
            autofocus
            maxLength={2048}
            aria-invalid={isRejected}
            aria-describedby={isRejected ? "rejected" : undefined}
          />
          <button class="primary">Log in</button>
        </div>
        {isEntered && !isJudged && <p role="status">Checking the token…</p>}
        {isRejected && (
          <p id="rejected" class="with-icon red" role="alert">
            <StatusIcon of="critical" />
            {authError.value?.message}.
          </p>
        )}
      </form>
      {authError.value === undefined && (
        <p>
          <button type="button" class="text-button" onClick={() => (isLoginOpen.value = false)}>
            Continue without a token
          </button>
        </p>
      )}
      <p class="muted">An administrator can create a token, with this policy or another:</p>
      <Command text="konsul acl token create --policy read-only --ttl 12h" />
    </div>
  );
}
