import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { readOidcMethods } from "../api/login.ts";
import { useLive } from "../state/live.ts";
import { resume, signOnError, startSignOn } from "../state/single-sign-on.ts";
import { StatusIcon } from "./status-icon.tsx";

/** A login button for each `oidc` auth method, and the error of the last attempt. */
export function SingleSignOn(): JSX.Element {
  const { data: methods = [] } = useLive({ name: "oidc methods", kind: "acl", load: readOidcMethods });
  const [isBusy, setBusy] = useState(false);
  useLayoutEffect(() => {
    // The user may return from the provider with Back: to a new page, or to this one from the browser's cache.
    resume();
    addEventListener("pageshow", resume);
    return () => {
      removeEventListener("pageshow", resume);
      signOnError.value = "";
    };
  }, []);
  const start = async (method: string): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    await startSignOn(method);
    setBusy(false);
  };
  return (
    <div class="sign-on" hidden={methods.length === 0 && signOnError.value === ""}>
      {methods.map(({ name, display_name: label }) => (
        <button key={name} type="button" class="primary" onClick={() => void start(name)}>
          Log in with {label === "" ? name : label}
        </button>
      ))}
      {isBusy && <p role="status">Contacting the provider…</p>}
      {signOnError.value !== "" && (
        <p class="with-icon red" role="alert">
          <StatusIcon of="critical" />
          Login failed. {signOnError.value}.
        </p>
      )}
    </div>
  );
}
