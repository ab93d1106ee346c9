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
import { redirect, page, query, to } from "./router.ts";
import { mayView, RESOURCES_BY_PAGE } from "./state/permissions.ts";
import { hasPolled, authError, pollError } from "./state/poll.ts";

const Access = lazy(async () => (await import("./pages/access.tsx")).Access);
const Backups = lazy(async () => (await import("./pages/backups.tsx")).Backups);
const Forbidden = lazy(async () => (await import("./pages/forbidden.tsx")).Forbidden);
const History = lazy(async () => (await import("./pages/history.tsx")).History);
const Machines = lazy(async () => (await import("./pages/machines.tsx")).Machines);
const MachinePage = lazy(async () => (await import("./pages/machine.tsx")).MachinePage);
const NewKey = lazy(async () => (await import("./pages/new-key.tsx")).NewKey);
const ReplaceServer = lazy(async () => (await import("./pages/replace-server.tsx")).ReplaceServer);
const Sessions = lazy(async () => (await import("./pages/sessions.tsx")).Sessions);

interface View {
  readonly Shown: ComponentType;
  /** The title of the browser's tab. Empty: the state of the cluster. */
  readonly title: () => string;
}

const VIEWS: ReadonlyMap<string, View> = new Map<string, View>([
  ["", { Shown: Overview, title: () => "" }],
  ["services", { Shown: Services, title: () => "Services" }],
  ["service", { Shown: ServicePage, title: () => query.value.get("name") ?? "" }],
  ["kv", { Shown: Keys, title: () => query.value.get("prefix") ?? "Keys" }],
  ["key", { Shown: KeyPage, title: () => query.value.get("name") ?? "" }],
  ["new-key", { Shown: NewKey, title: () => "New key" }],
  ["history", { Shown: History, title: () => "History" }],
  ["machine", { Shown: MachinePage, title: () => query.value.get("name") ?? "" }],
  ["machines", { Shown: Machines, title: () => "Machines" }],
  ["sessions", { Shown: Sessions, title: () => "Sessions" }],
  ["replace", { Shown: ReplaceServer, title: () => `Replace ${query.value.get("id") ?? ""}` }],
  ["access", { Shown: Access, title: () => "Access" }],
  ["backups", { Shown: Backups, title: () => "Backups" }],
]);

export function pageTitle(): string {
  return VIEWS.get(page.value)?.title() ?? "";
}

/** Whoever may not know how the cluster is begins with the keys. */
export function redirectToPermittedPage(): void {
  effect(() => {
    if (page.value === "" && !mayView(RESOURCES_BY_PAGE.get("") ?? []) && mayView(["kv"])) redirect(to("kv"));
  });
}

export function App(): JSX.Element {
  if (authError.value !== undefined) {
    return (
      <Layout isOpen={false}>
        <Login />
      </Layout>
    );
  }
  const isForbidden = page.value !== "access" && !mayView(RESOURCES_BY_PAGE.get(page.value) ?? []);
  const Shown = isForbidden ? Forbidden : (VIEWS.get(page.value)?.Shown ?? NotFound);
  // Before the first answer the page may still need a token: the view is out of sight, and already asks for its data.
  return (
    <Layout isOpen={hasPolled.value}>
      {!hasPolled.value && <Placeholder error={pollError.value} />}
      <div hidden={!hasPolled.value}>
        <Shown key={page.value} />
      </div>
    </Layout>
  );
}

function NotFound(): JSX.Element {
  return (
    <EmptyState title="There is no such page">
      <p>
        <a href={to("")}>Go to the overview</a>
      </p>
    </EmptyState>
  );
}
