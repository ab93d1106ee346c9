import { computed, signal } from "@preact/signals";
import { randomId } from "./text/random-id.ts";

export const BASE = "/ui/";
/** The page to which an OIDC provider sends the browser back. */
export const OIDC_CALLBACK = "oidc/callback";

/** The current URL. User-chosen names are in the query: a path would lose `..` and empty segments. */
const currentUrl = signal(new URL(location.href));
export const page = computed(() => currentUrl.value.pathname.slice(BASE.length).replace(/\/$/, ""));
export const query = computed(() => currentUrl.value.searchParams);
/** The text of the page's filter. A pasted one often has a space around it. */
export const filterText = computed(() => query.value.get("q")?.trim() ?? "");

/** The URL of a page. Empty parameters are omitted. */
export function to(name: string, parameters: Readonly<Record<string, string | undefined>> = {}): string {
  const parts = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined || value === "" ? [] : [`${key}=${encodeURIComponent(value).replaceAll("%2F", "/")}`],
  );
  return `${BASE}${name}${parts.length === 0 ? "" : `?${parts.join("&")}`}`;
}

/** The scroll position of each entry of the browser history. */
const scrolled = new Map<string, number>();
let entry = entryId(history.state);

function entryId(state: unknown): string {
  if (typeof state === "object" && state !== null && "id" in state) return String(state.id);
  const id = randomId();
  history.replaceState({ id }, "");
  return id;
}

export function go(address: string): void {
  const url = new URL(address, location.href);
  if (url.href === location.href) return;
  scrolled.set(entry, scrollY);
  history.pushState(null, "", url);
  entry = entryId(undefined);
  show(0);
}

/** Like `go`, but replaces the current history entry. */
export function redirect(address: string): void {
  history.replaceState(history.state, "", address);
  currentUrl.value = new URL(location.href);
}

/** Changes query parameters, such as a filter, without adding a history entry for each keystroke. */
export function updateQuery(parameters: Readonly<Record<string, string>>): void {
  const url = new URL(location.href);
  for (const [key, value] of Object.entries(parameters)) {
    if (value === "") url.searchParams.delete(key);
    else url.searchParams.set(key, value);
  }
  url.search = url.search.replaceAll("%2F", "/");
  history.replaceState(history.state, "", url);
  currentUrl.value = url;
}

function show(top: number): void {
  const isOtherPage = location.pathname !== currentUrl.peek().pathname;
  currentUrl.value = new URL(location.href);
  // The view must render first. After going back, its data is cached.
  requestAnimationFrame(() => {
    if (isOtherPage) document.querySelector("main")?.focus({ preventScroll: true });
    scrollTo(0, top);
  });
}

export function startRouter(): void {
  history.scrollRestoration = "manual";
  addEventListener("popstate", () => {
    scrolled.set(entry, scrollY);
    entry = entryId(history.state);
    show(scrolled.get(entry) ?? 0);
  });
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
    if (link === null || !isPlain || event.defaultPrevented || link.target !== "" || link.hasAttribute("download"))
      return;
    if (link.origin !== location.origin || !link.pathname.startsWith(BASE)) return;
    event.preventDefault();
    go(link.href);
  });
}
