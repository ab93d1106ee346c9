import type { JSX } from "preact";
import type { Permissions, PermissionQuery } from "../api/permissions.ts";
import { to } from "../router.ts";
import { impersonation } from "../state/token.ts";

/** Stands where the buttons would be, and leads to the reason. */
export function ReadOnly({
  permissions,
  of: { resource, name },
}: {
  readonly permissions: Permissions;
  readonly of: PermissionQuery;
}): JSX.Element | null {
  // What another token may do is not what the reader may.
  if (impersonation.value !== undefined) return null;
  const token = permissions.token?.description ?? "";
  return (
    <span class="muted">
      {token === "" ? (
        "Your token"
      ) : (
        <>
          Token <b>{token}</b>
        </>
      )}{" "}
      may only read here.{" "}
      <a class="link" href={to("access", { resource, name, may: "write" })}>
        Why?
      </a>
    </span>
  );
}
