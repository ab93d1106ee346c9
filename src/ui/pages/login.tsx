import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { Command } from "../components/copy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { clearCache } from "../state/live.ts";
import { attention, poll, authError } from "../state/poll.ts";
import { impersonation, storeToken, token } from "../state/token.ts";

/** Asks for a token. The address stays, so that a shared link leads on to its page. */
export function Login(): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const isRefused = token.value !== "" && authError.value !== undefined;
  const logIn = (event: Event): void => {
    event.preventDefault();
    clearCache();
    impersonation.value = undefined;
    storeToken(field.current?.value.trim() ?? "");
    poll();
  };
  return (
    <div class="login">
      <h1>{attention.value?.cluster ?? "This cluster"} wants a token</h1>
      <p class="description">It stays in the tabs of this browser, which forgets it with the last of them.</p>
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
            aria-invalid={isRefused}
            aria-describedby={isRefused ? "refused" : undefined}
          />
          <button class="primary">Log in</button>
        </div>
        {isRefused && (
          <p id="refused" class="with-icon red" role="alert">
            <StatusIcon of="critical" />
            {authError.value?.message}.
          </p>
        )}
      </form>
      <p class="muted">The operator of the cluster can make one:</p>
      <Command text="konsul acl token create --policy read-all --ttl 12h" />
    </div>
  );
}
