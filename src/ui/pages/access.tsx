import type { JSX } from "preact";
import type { Token } from "../api/acl.ts";
import { isDenial, RequestError } from "../api/request.ts";
import { LoginState, useOwnToken } from "../components/account.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { query, to } from "../router.ts";
import { usePolicies } from "../state/access.ts";
import { token } from "../state/token.ts";
import { AuthMethods } from "./auth-methods.tsx";
import { OwnPermissions } from "./own-permissions.tsx";
import { PermissionCheck } from "./permission-check.tsx";
import { Policies } from "./policies.tsx";
import { Roles } from "./roles.tsx";
import { Tokens } from "./tokens.tsx";

/** By the query parameter `view`. The first is the default. */
const VIEWS = [
  { view: "", label: "Tokens", Component: Tokens },
  { view: "roles", label: "Roles", Component: Roles },
  { view: "policies", label: "Policies", Component: Policies },
  { view: "methods", label: "Auth methods", Component: AuthMethods },
  { view: "check", label: "Check permissions", Component: PermissionCheck },
] as const;

export function Access(): JSX.Element {
  const own = useOwnToken();
  const isOff = own.error instanceof RequestError && own.error.status === 409;
  return (
    <>
      <h1>Access</h1>
      {isOff ? (
        <EmptyState title="ACLs are disabled">
          <p>
            Every client has full access. To enable ACLs, set <code>acl.enabled</code> on all servers.
          </p>
        </EmptyState>
      ) : own.data === undefined ? (
        <Placeholder error={own.error} />
      ) : (
        <>
          <p class="description">
            {token.value === "" ? "You are using the anonymous token." : <LoginState own={own.data} />}
          </p>
          <Views own={own.data} />
        </>
      )}
    </>
  );
}

function Views({ own }: { readonly own: Token }): JSX.Element {
  // All lists need the same permission, and this one is short.
  const policies = usePolicies();
  if (isDenial(policies.error)) {
    return (
      <>
        <OwnPermissions own={own} />
        <PermissionCheck isAdmin={false} />
        <EmptyState title="Your token may not list tokens">
          <p>
            Listing tokens, roles, policies and auth methods requires the permission <code>acl admin</code>.
          </p>
        </EmptyState>
      </>
    );
  }
  if (policies.data === undefined) return <Placeholder error={policies.error} />;
  // A "Why?" link names only a resource.
  const wanted = query.value.get("view") ?? (query.value.has("resource") ? "check" : "");
  const current = VIEWS.find(({ view }) => view === wanted) ?? VIEWS[0];
  return (
    <>
      <nav class="bar views" aria-label="Views">
        {VIEWS.map(({ view, label }) => (
          <a
            key={view}
            href={to("access", { view })}
            class="tab fixed-width"
            data-label={label}
            {...(view === current.view ? { "aria-current": "page" } : {})}
          >
            {label}
          </a>
        ))}
      </nav>
      <current.Component own={own} />
    </>
  );
}
