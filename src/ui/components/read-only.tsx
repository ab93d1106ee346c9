import type { JSX } from "preact";
import type { PermissionQuery } from "../api/permissions.ts";
import { to } from "../router.ts";
import { impersonation } from "../state/token.ts";

/** Shown instead of the buttons, with a link to the reason. */
export function ReadOnly({ of: { resource, name } }: { readonly of: PermissionQuery }): JSX.Element | null {
  // The banner already says that the view is read-only.
  if (impersonation.value !== undefined) return null;
  return (
    <span class="muted">
      Your token has read-only access.{" "}
      <a class="link" href={to("access", { resource, name, may: "write" })}>
        Why?
      </a>
    </span>
  );
}
