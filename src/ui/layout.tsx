import { computed } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { lazy } from "./components/lazy.tsx";
import { StatusIcon } from "./components/status-icon.tsx";
import { KeyboardHelp, UndoDialog } from "./keyboard.tsx";
import { go, page, to } from "./router.ts";
import { isPaletteOpen } from "./state/command-palette.ts";
import { impersonation } from "./state/token.ts";
import { mayView, RESOURCES_BY_PAGE } from "./state/permissions.ts";
import { attention, lastResponseAt, unreachableSince } from "./state/poll.ts";
import { toggleTimeZone, clock, isUtc, zone } from "./text/times.tsx";
import { verdict } from "./state/cluster-status.ts";

const CommandPalette = lazy(async () => (await import("./command-palette.tsx")).CommandPalette, true);

/** Pages that stand in the head, each with the views below it. */
const TABS: readonly TabOf[] = [
  { name: "", label: "Overview", views: [""] },
  { name: "services", label: "Services", views: ["services", "service"] },
  { name: "machines", label: "Machines", views: ["machines", "machine", "replace"], isLate: true },
  { name: "kv", label: "Keys", views: ["kv", "key", "new-key", "sessions"] },
  { name: "history", label: "History", views: ["history", "backups"] },
  { name: "access", label: "Access", views: ["access"], isLate: true },
];

interface TabOf {
  readonly name: string;
  readonly label: string;
  readonly views: readonly string[];
  /** On a phone it waits behind "More…". */
  readonly isLate?: boolean;
}

function isHere({ views }: TabOf): boolean {
  return views.some((view) => view === page.value);
}

/** Of the page of access, its own token is part for each reader. */
function isShown({ name }: TabOf): boolean {
  return mayView(name === "access" && impersonation.value === undefined ? [] : (RESOURCES_BY_PAGE.get(name) ?? []));
}

function Tab({ tab, isLate = false }: { readonly tab: TabOf; readonly isLate?: boolean }): JSX.Element {
  const ill = tab.name === "services" ? failing.value : { count: 0, isDown: false };
  return (
    <a
      href={to(tab.name)}
      class={`tab fixed-width ${isLate ? "late" : ""}`}
      data-label={`${tab.label} ${ill.count || ""}`}
      {...(isHere(tab) ? { "aria-current": "page" } : {})}
    >
      <span>
        {tab.label}
        {ill.count > 0 && (
          <b class={`count ${ill.isDown ? "red" : ""}`}>
            {ill.count}
            <span class="sr-only"> not well</span>
          </b>
        )}
      </span>
    </a>
  );
}

/** Services that are down or hurt. */
const failing = computed(() => {
  const states = (attention.value?.items ?? []).map(({ state }) => state);
  return { count: states.filter((one) => one === "down" || one === "hurt").length, isDown: states.includes("down") };
});

function Tabs(): JSX.Element {
  const tabs = TABS.filter(isShown);
  const late = tabs.filter(({ isLate }) => isLate === true);
  const hidden = late.find(isHere);
  return (
    <nav class="tabs" aria-label="Pages">
      {tabs.map((tab) => (
        <Tab key={tab.name} tab={tab} isLate={tab.isLate === true} />
      ))}
      {late.length > 0 && (
        <details class="more" key={page.value}>
          <summary class={`tab ${hidden === undefined ? "" : "open"}`}>{hidden?.label ?? "More…"}</summary>
          <div>
            {late.map((tab) => (
              <Tab key={tab.name} tab={tab} />
            ))}
          </div>
        </details>
      )}
    </nav>
  );
}

/** Without a time until the server has told one: the reader's clock may be wrong. */
function clockText(): string {
  if (lastResponseAt.value === 0) return unreachableSince.value === 0 ? zone() : "Stopped";
  return unreachableSince.value === 0 ? `${clock(lastResponseAt.value)} ${zone()}` : `Stopped ${clock(unreachableSince.value)}`;
}

function Clock(): JSX.Element {
  return (
    <button
      type="button"
      class={`text-button clock ${page.value === "" ? "" : "medium"}`}
      title={`Show ${isUtc.value ? "the time of this machine" : "UTC"}`}
      onClick={toggleTimeZone}
    >
      {clockText()}
    </button>
  );
}

function stopImpersonating(): void {
  impersonation.value = undefined;
  go(to("access"));
}

/** Everything around a view. `children` is the view. */
export function Layout({
  isOpen,
  children,
}: {
  readonly isOpen: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { level, short, text } = verdict.value;
  const isBandShown = isOpen && page.value !== "" && level === "unknown" && text !== "";
  return (
    <>
      <header class="top">
        <a class="brand" href={to("")}>
          <b>Konsul</b> <span class="muted truncate">{attention.value?.cluster ?? ""}</span>
        </a>
        {isOpen && <Tabs />}
        {isOpen && page.value !== "" && short !== "" && mayView(RESOURCES_BY_PAGE.get("") ?? []) && (
          <a class={`verdict ${level}`} href={to("")}>
            <StatusIcon of={level} />
            {short}
          </a>
        )}
        {isOpen && (
          <button type="button" class="find" onClick={() => (isPaletteOpen.value = true)}>
            CommandPalette<span class="medium spaced"> or do…</span>
            <kbd class="wide">Ctrl K</kbd>
          </button>
        )}
        {isOpen && <Clock />}
      </header>
      {impersonation.value !== undefined && (
        <aside class="banner as" aria-label="Another token">
          <span>
            You see the page as <b>{impersonation.value.name}</b> would. You cannot change anything here.
          </span>{" "}
          <button type="button" class="text-button" onClick={stopImpersonating}>
            Back to {impersonation.value.own}
          </button>
        </aside>
      )}
      {isBandShown && (
        <aside class="banner" aria-label="State of the cluster">
          {text}
        </aside>
      )}
      <main tabIndex={-1}>{children}</main>
      {isOpen && isPaletteOpen.value && <CommandPalette />}
      <KeyboardHelp />
      <UndoDialog />
    </>
  );
}
