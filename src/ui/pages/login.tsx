import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { isDenial, send } from "../api/request.ts";
import { Command } from "../components/copy.tsx";
import { lazy } from "../components/lazy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { useAttempt } from "../state/attempt.ts";
import { clearCache, useLive } from "../state/live.ts";
import { attention, poll, authError, rejectedIdentity } from "../state/poll.ts";
import { identity, isLoginOpen, storeToken, token } from "../state/token.ts";

const TRY_TIMEOUT_MS = 3000;

const SingleSignOn = lazy(async () => (await import("../components/single-sign-on.tsx")).SingleSignOn, true);

/** Offers single sign-on, and asks for a token. The URL is kept, so that a shared link opens its page after the login. */
export function Login(): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const { isBusy, error, run } = useAttempt();
  const isExpired = token.value !== "" && authError.value !== undefined && rejectedIdentity.value === identity.value;
  const isUnjudged = authError.value !== undefined && rejectedIdentity.value !== identity.value;
  const isRejected = error !== "";
  const submit = (event: Event): void => {
    event.preventDefault();
    // A token copied from a chat or a document may contain invisible characters.
    run(async () => logIn(field.current?.value.replaceAll(/\p{Cf}/gu, "").trim() ?? ""));
  };
  return (
    <div class="login">
      <h1>Log in to {attention.value?.cluster ?? "Konsul"}</h1>
      {isExpired && <p role="status">Your token has expired or was deleted. Unsaved edits are kept.</p>}
      <SingleSignOn />
      <p class="description">Enter an ACL token. The browser keeps it until you close the last tab of the UI.</p>
      <form onSubmit={submit}>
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
        {(isBusy || isUnjudged) && <p role="status">Checking the token…</p>}
        {isRejected && (
          <p id="rejected" class="with-icon red" role="alert">
            <StatusIcon of="critical" />
            {error}.
          </p>
        )}
      </form>
      {authError.value === undefined && <Continue onClick={() => (isLoginOpen.value = false)} />}
      {isExpired && <ContinueAfterExpiry />}
      <p class="muted">An administrator can create a token, with this policy or another:</p>
      <Command text="konsul acl token create --policy read-only --ttl 12h" />
    </div>
  );
}

/** Stores the token unless the agent rejects it, so that a slip changes nothing. @throws Error */
async function logIn(secret: string): Promise<void> {
  if (secret === "") throw new Error("Enter a token");
  await tryToken(secret).catch((cause: unknown) => {
    // During an outage the user must still get in. The poll judges the token later.
    if (isDenial(cause)) throw cause;
  });
  clearCache();
  storeToken(secret);
  poll();
}

async function tryToken(secret: string): Promise<boolean> {
  return (await send("/cluster/attention", { secret, timeoutMs: TRY_TIMEOUT_MS })).ok;
}

/** Is shown only if the anonymous token may use the UI. */
function ContinueAfterExpiry(): JSX.Element | null {
  const { data: isOpen } = useLive({ name: "anonymous access", kind: "acl", load: async () => tryToken("") });
  if (isOpen !== true) return null;
  return <Continue note=" (discards unsaved edits)" onClick={() => storeToken("")} />;
}

function Continue({ note, onClick }: { readonly note?: string; readonly onClick: () => void }): JSX.Element {
  return (
    <p>
      <button type="button" class="text-button" onClick={onClick}>
        Continue without a token
      </button>
      <span class="muted">{note}</span>
    </p>
  );
}
