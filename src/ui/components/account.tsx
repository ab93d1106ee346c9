import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { nameOf, readOwnToken, type Token } from "../api/acl.ts";
import { deleteOwnToken } from "../api/login.ts";
import { errorMessage, RequestError } from "../api/request.ts";
import { page } from "../router.ts";
import { handOver } from "../state/hand-over.ts";
import { useLive, type Live } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { forgetToken, impersonation, token } from "../state/token.ts";
import { Time } from "../text/times.tsx";

export function useOwnToken(): Live<Token> {
  return useLive({ name: "own token", kind: "acl", load: readOwnToken });
}

/** In the header: who has logged in through an auth method. */
export function Account(): JSX.Element | null {
  const { data: own } = useOwnToken();
  const secret = token.value;
  // It runs again after each poll, which repeats a hand-over that failed.
  useEffect(() => {
    const isOwn = own !== undefined && impersonation.peek() === undefined && secret === token.peek();
    if (isOwn) handOver(own).catch(() => undefined);
  }, [own, attention.value]);
  if (own === undefined || own.auth_method === null || impersonation.value !== undefined) return null;
  return (
    <details class="account" key={page.value}>
      <summary class="truncate">{nameOf(own)}</summary>
      <p>
        <LoginState own={own} />
      </p>
    </details>
  );
}

/** Who is logged in and until when, with the button that logs out. */
export function LoginState({ own }: { readonly own: Token }): JSX.Element {
  const { auth_method: method, expires_at: expires } = own;
  const [error, setError] = useState("");
  const logOut = async (): Promise<void> => {
    try {
      // Only a token from a login can be logged out. Any other is in use elsewhere too.
      if (method !== null) await deleteOwnToken();
      forgetToken();
    } catch (cause) {
      const isGone = cause instanceof RequestError && cause.code === "unauthenticated";
      if (isGone) forgetToken();
      else setError(errorMessage(cause));
    }
  };
  return (
    <>
      Logged in {method === null ? "with the token" : "as"} <b>{nameOf(own)}</b>
      {method !== null && ` through ${method}`}
      {expires !== null && <Time of={Date.parse(expires)} before=", until " hasSeconds />}.{" "}
      {impersonation.value === undefined && (
        <button type="button" class="text-button" onClick={() => void logOut()}>
          Log out
        </button>
      )}
      {error !== "" && (
        <span class="block red" role="alert">
          The token may still be valid. {error}.{" "}
          <button type="button" class="text-button" onClick={forgetToken}>
            Remove it from this browser
          </button>
        </span>
      )}
    </>
  );
}
