import { effect } from "@preact/signals";
import type { ComponentType, JSX } from "preact";
import { lazy } from "./components/lazy.tsx";
import { EmptyState, Placeholder } from "./components/empty-state.tsx";
import { Layout } from "./layout.tsx";
import { Keys } from "./pages/keys.tsx";
import { Login } from "./pages/login.tsx";
import { KeyPage } from "./pages/key.tsx";
import { ServicePage } from "./pages/service.tsx";
import { Overview } from "./pages/overview.tsx";
import { Services } from "./pages/services.tsx";
import { resourcesOf, type PageName } from "./page-resources.ts";
import { OIDC_CALLBACK, redirect, page, query, to } from "./router.ts";
import { isHandingOver } from "./state/owned.ts";
import { mayView } from "./state/permissions.ts";
import { hasPolled, authError } from "./state/poll.ts";
import { isLoginOpen } from "./state/token.ts";

const Access = lazy(async () => (await import("./pages/access.tsx")).Access);
const Backups = lazy(async () => (await import("./pages/backups.tsx")).Backups);
const Forbidden = lazy(async () => (await import("./pages/forbidden.tsx")).Forbidden);
const History = lazy(async () => (await import("./pages/history.tsx")).History);
const Machines = lazy(async () => (await import("./pages/machines.tsx")).Machines);
const MachinePage = lazy(async () => (await import("./pages/machine.tsx")).MachinePage);
const NewKey = lazy(async () => (await import("./pages/new-key.tsx")).NewKey);
const OidcCallback = lazy(async () => (await import("./pages/oidc-callback.tsx")).OidcCallback);
const ReplaceServer = lazy(async () => (await import("./pages/replace-server.tsx")).ReplaceServer);
const Sessions = lazy(async () => (await import("./pages/sessions.tsx")).Sessions);

interface View {
  readonly Component: ComponentType;
  /** The title of the browser tab. Empty: the cluster status. */
  readonly title: () => string;
}

const VIEWS: ReadonlyMap<string, View> = new Map(
  Object.entries({
    "": { Component: Overview, title: () => "" },
    services: { Component: Services, title: () => "Services" },
    service: { Component: ServicePage, title: () => query.value.get("name") ?? "" },
    kv: { Component: Keys, title: () => query.value.get("prefix") ?? "Keys" },
    key: { Component: KeyPage, title: () => query.value.get("name") ?? "" },
    "new-key": { Component: NewKey, title: () => "New key" },
    history: { Component: History, title: () => "History" },
    machine: { Component: MachinePage, title: () => query.value.get("name") ?? "" },
    machines: { Component: Machines, title: () => "Machines" },
    sessions: { Component: Sessions, title: () => "Sessions" },
    replace: { Component: ReplaceServer, title: () => `Replace ${query.value.get("id") ?? ""}` },
    access: { Component: Access, title: () => "Access" },
    backups: { Component: Backups, title: () => "Backups" },
  } satisfies Record<PageName, View>),
);

export function pageTitle(): string {
  return VIEWS.get(page.value)?.title() ?? "";
}

/** A token that may not read the cluster or any service starts at the keys. */
export function redirectToPermittedPage(): void {
  effect(() => {
    if (page.value === "" && !mayView(resourcesOf("").needs) && mayView(["kv"])) redirect(to("kv"));
  });
}

export function App(): JSX.Element {
  const isCallback = page.value === OIDC_CALLBACK;
  if (isCallback || authError.value !== undefined || isLoginOpen.value)
    return <Layout isLoggedIn={false}>{isCallback ? <OidcCallback /> : <Login />}</Layout>;
  // These two pages have parts for other tokens, too.
  const isForbidden = !["access", "backups"].includes(page.value) && !mayView(resourcesOf(page.value).needs);
  const Component = isForbidden ? Forbidden : (VIEWS.get(page.value)?.Component ?? NotFound);
  // Until the first response it is unknown whether a token is needed: the view is hidden, but already loads its data.
  return (
    <Layout isLoggedIn={hasPolled.value}>
      {!hasPolled.value && <Placeholder error={undefined} />}
      <div hidden={!hasPolled.value}>{!isHandingOver.value && <Component key={page.value} />}</div>
    </Layout>
  );
}

function NotFound(): JSX.Element {
  return (
    <EmptyState title="Page not found">
      <p>
        <a href={to("")}>Go to the overview</a>
      </p>
    </EmptyState>
  );
}
