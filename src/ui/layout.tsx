import { computed } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { lazy } from "./components/lazy.tsx";
import { Notices } from "./components/notices.tsx";
import { StatusIcon } from "./components/status-icon.tsx";
import { isHelpShown, UndoDialog } from "./keyboard.tsx";
import { resourcesOf } from "./page-resources.ts";
import { go, page, to } from "./router.ts";
import { isPaletteOpen } from "./state/command-palette.ts";
import { impersonation, isLoginOpen, token } from "./state/token.ts";
import { isHandingOver } from "./state/owned.ts";
import { hasAcls, mayView, omittedOf, useMayBackUp } from "./state/permissions.ts";
import { attention, lastResponseAt, pollError, serviceCounts } from "./state/poll.ts";
import { toggleTimeZone, clock, isUtc, zone } from "./text/times.tsx";
import { oldDataText, verdict } from "./state/cluster-status.ts";

const Account = lazy(async () => (await import("./components/account.tsx")).Account, true);
const CommandPalette = lazy(async () => (await import("./command-palette.tsx")).CommandPalette, true);
const Omitted = lazy(async () => (await import("./components/omitted.tsx")).Omitted, true);
const KeyboardHelp = lazy(async () => (await import("./keyboard-help.tsx")).KeyboardHelp, true);

/** The navigation tabs, each with the pages that belong to it. */
const TABS: readonly TabOptions[] = [
  { name: "", label: "Overview", views: [""] },
  { name: "services", label: "Services", views: ["services", "service"] },
  { name: "machines", label: "Machines", views: ["machines", "machine", "replace"], isOverflow: true },
  { name: "kv", label: "Keys", views: ["kv", "key", "new-key"] },
  { name: "sessions", label: "Sessions", views: ["sessions"], isOverflow: true },
  { name: "history", label: "History", views: ["history"] },
  { name: "backups", label: "Backups", views: ["backups"], isOverflow: true },
  { name: "access", label: "Access", views: ["access"], isOverflow: true },
];

interface TabOptions {
  readonly name: string;
  readonly label: string;
  readonly views: readonly string[];
  /** In a narrow window it is in the "More…" menu. */
  readonly isOverflow?: boolean;
}

function isCurrent({ views }: TabOptions): boolean {
  return views.some((view) => view === page.value);
}

/** Every user may open Access, to see their own token. */
function isShown({ name }: TabOptions): boolean {
  return mayView(name === "access" && impersonation.value === undefined ? [] : resourcesOf(name).needs);
}

function Tab({ tab, isOverflow = false }: { readonly tab: TabOptions; readonly isOverflow?: boolean }): JSX.Element {
  const unhealthy = tab.name === "services" ? failing.value : "";
  return (
    <a
      href={to(tab.name)}
      class={`tab fixed-width ${isOverflow ? "overflow" : ""}`}
      data-label={tab.label}
      {...(isCurrent(tab) ? { "aria-current": "page" } : {})}
    >
      <span>
        {tab.label}
        {unhealthy !== "" && <b class={`count ${serviceCounts.value.down > 0 ? "red" : ""}`}> {unhealthy}</b>}
      </span>
    </a>
  );
}

/** The services in the worst state. A number alone would read as the total. */
const failing = computed(() => {
  const { down, hurt } = serviceCounts.value;
  return down > 0 ? `${down} down` : hurt > 0 ? `${hurt} degraded` : "";
});

function Tabs(): JSX.Element {
  const mayBackUp = useMayBackUp() === true;
  const tabs = TABS.filter((tab) => isShown(tab) || (mayBackUp && tab.name === "backups"));
  const overflow = tabs.filter(({ isOverflow }) => isOverflow === true);

  return (
    <nav class="tabs" aria-label="Pages">
      {tabs.map((tab) => (
        <Tab key={tab.name} tab={tab} isOverflow={tab.isOverflow === true} />
      ))}
      {overflow.length > 0 && (
        <details class="more" key={page.value}>
          <summary class={`tab ${overflow.some(isCurrent) ? "open" : ""}`}>More…</summary>
          <div>
            {overflow.map((tab) => (
              <Tab key={tab.name} tab={tab} />
            ))}
          </div>
        </details>
      )}
    </nav>
  );
}

/** Shows no time until the server has reported one: the browser's clock may be wrong. */
function clockText(): string {
  const at = lastResponseAt.value;
  if (pollError.value === undefined) return at === 0 ? zone() : `${clock(at)} ${zone()}`;
  return at === 0 ? "Disconnected" : `Last update ${clock(at)}`;
}

function Clock(): JSX.Element {
  return (
    <button
      type="button"
      class={`text-button clock ${page.value === "" ? "" : "medium"}`}
      title={`Show ${isUtc.value ? "local time" : "UTC"}`}
      onClick={toggleTimeZone}
    >
      <span class="truncate">{clockText()}</span>
    </button>
  );
}

function stopImpersonating(): void {
  impersonation.value = undefined;
  go(to("access"));
}

/** The header, banners and overlays around a page. */
export function Layout({
  isLoggedIn,
  children,
}: {
  readonly isLoggedIn: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { level, short, text } = verdict.value;
  // The overview has the status as its headline.
  const cause = page.value !== "" && level === "unknown" ? text : "";
  const { needs, alsoShows = [] } = resourcesOf(page.value);
  const omitted = isLoggedIn && mayView(needs) ? omittedOf([...needs, ...alsoShows]) : [];
  const isOwner = isLoggedIn && !isHandingOver.value;
  return (
    <>
      <header class="top">
        <a class="brand" href={to("")}>
          <b>Konsul</b> <span class="muted truncate">{attention.value?.cluster ?? ""}</span>
        </a>
        {isLoggedIn && <Tabs />}
        {isLoggedIn && page.value !== "" && short !== "" && mayView(resourcesOf("").needs) && (
          <a class={`verdict ${level}`} href={to("")}>
            <StatusIcon of={level} />
            <span class="truncate">{short}</span>
          </a>
        )}
        {isLoggedIn && (
          <button type="button" class="find" onClick={() => (isPaletteOpen.value = true)}>
            Search
            <kbd class="wide">Ctrl K</kbd>
          </button>
        )}
        {isLoggedIn && <Clock />}
        {isLoggedIn && hasAcls() && token.value === "" && (
          <button type="button" class="text-button" onClick={() => (isLoginOpen.value = true)}>
            Log in
          </button>
        )}
        {isLoggedIn && hasAcls() && token.value !== "" && <Account />}
      </header>
      {impersonation.value !== undefined && (
        <aside class="banner as" aria-label="Viewing as another token">
          <span>
            Viewing as <b>{impersonation.value.name}</b>. This view is read-only.
          </span>{" "}
          <button type="button" class="text-button" onClick={stopImpersonating}>
            Back to {impersonation.value.own}
          </button>
        </aside>
      )}
      {isLoggedIn && oldDataText.value !== "" && (
        <aside class="banner" aria-label="Cluster status">
          <b>{oldDataText.value}</b> {cause}
        </aside>
      )}
      {omitted.length > 0 && (
        <aside class="banner" aria-label="Missing permissions">
          <Omitted kinds={omitted} />
        </aside>
      )}
      <main tabIndex={-1}>{children}</main>
      <Notices isOwner={isOwner} />
      {isOwner && isPaletteOpen.value && <CommandPalette />}
      {isHelpShown.value && <KeyboardHelp />}
      {isOwner && <UndoDialog />}
    </>
  );
}
