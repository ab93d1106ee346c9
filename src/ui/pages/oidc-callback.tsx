import type { JSX } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { finishSignOn } from "../state/single-sign-on.ts";

/** Shown while the server exchanges the provider's code for a token. */
export function OidcCallback(): JSX.Element {
  useLayoutEffect(() => void finishSignOn(), []);
  return (
    <div class="login" role="status">
      <h1>Logging in…</h1>
    </div>
  );
}
