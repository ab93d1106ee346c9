import { computed, effect } from "@preact/signals";
import type { Verdict } from "../api/cluster.ts";
import { clock, when } from "../text/times.tsx";
import { visibleText } from "../text/invisible-characters.ts";
import { attention, lastResponseAt, unreachableSince } from "./poll.ts";

const NOTHING: Verdict = { level: "", title: "Konsul", short: "", text: "", since: null, names: [] };

/**
 * One sentence about the whole cluster. It is the server's, except when the server of this page says nothing any more.
 */
export const verdict = computed<Verdict>(() => {
  const heard = attention.value;
  if (unreachableSince.value !== 0) {
    const name = heard?.server ?? "The server of this page";
    const old = heard === undefined ? "" : ` What you see is from ${clock(lastResponseAt.value)}.`;
    return {
      level: "unknown",
      title: `${name} does not answer`,
      short: `${name} does not answer`,
      text: `This page comes from ${heard === undefined ? location.host : name}.${old} The page tries again every second.`,
      since: new Date(unreachableSince.value).toISOString(),
      names: [],
    };
  }
  if (heard === undefined) return NOTHING;
  const { since, text } = heard.verdict;
  return { ...heard.verdict, text: text.replaceAll("{since}", since === null ? "" : when(Date.parse(since))) };
});

const ICONS: Readonly<Record<string, string>> = {
  critical: '<path fill="#d3301f" d="M1 1h14v14H1z"/>',
  warning: '<path fill="#d08a14" d="M8 0l8 15H0z"/>',
};
const QUIET = '<circle cx="8" cy="8" r="5" fill="none" stroke="#868a88" stroke-width="3"/>';
const SIGNS: Readonly<Record<string, string>> = { critical: "■ ", warning: "▲ ", unknown: "○ " };

/**
 * The tab of the browser tells the same while the reader is elsewhere. `heading` names the view; empty: the overview.
 */
export function showStatusInBrowserTab(heading: () => string): void {
  effect(() => {
    const { level, title } = verdict.value;
    const name = heading();
    const text = name === "" ? title : `${name} · ${attention.value?.cluster ?? "Konsul"}`;
    document.title = `${SIGNS[level] ?? ""}${visibleText(text)}`;
  });
  const shown = computed(() => ICONS[verdict.value.level] ?? QUIET);
  effect(() => {
    const shape = shown.value;
    const icon = document.querySelector("link[rel=icon]");
    const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${shape}</svg>`;
    icon?.setAttribute("href", `data:image/svg+xml,${encodeURIComponent(svg)}`);
  });
}
