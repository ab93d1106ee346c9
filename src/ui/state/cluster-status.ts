import { computed, effect } from "@preact/signals";
import type { Verdict } from "../api/cluster.ts";
import { RequestError } from "../api/request.ts";
import { timeOfDay, when } from "../text/times.tsx";
import { visibleText } from "../text/invisible-characters.ts";
import { oldDataAt } from "./data-age.ts";
import { attention, authError, pollError } from "./poll.ts";

const NOTHING: Verdict = { level: "", title: "Konsul", short: "", text: "", since: null, names: [] };

/** The cluster status in one sentence: the server's, unless the last poll got none. */
export const verdict = computed<Verdict>(() => {
  const error = pollError.value;
  if (error !== undefined) {
    const isSilent = error instanceof RequestError && error.code === "unreachable";
    const title = isSilent ? "The agent is not responding" : "Cluster status unknown";
    const cause = isSilent ? `This UI is served by ${location.host}` : error.message;
    return { ...NOTHING, level: "unknown", title, short: title, text: `${cause}. Retrying every second.` };
  }
  const latest = attention.value;
  if (latest === undefined || authError.value !== undefined) return NOTHING;
  const { since, text } = latest.verdict;
  return { ...latest.verdict, text: text.replaceAll("{since}", since === null ? "" : when(Date.parse(since))) };
});

/** The sentence that marks old data. Empty: all data is current. */
export const oldDataText = computed(() => {
  const at = oldDataAt.value;
  if (at === undefined) return "";
  return at === 0 ? "The data shown may be outdated." : `The data shown is from ${timeOfDay(at)}.`;
});

function titleMark(): string {
  const at = oldDataAt.value;
  if (at === undefined) return "";
  return at === 0 ? "Outdated · " : `As of ${when(at)} · `;
}

const ICONS: Readonly<Record<string, string>> = {
  critical: '<path fill="#d3301f" d="M1 1h14v14H1z"/>',
  warning: '<path fill="#d08a14" d="M8 0l8 15H0z"/>',
};
const NEUTRAL_ICON = '<circle cx="8" cy="8" r="5" fill="none" stroke="#868a88" stroke-width="3"/>';
const SIGNS: Readonly<Record<string, string>> = { critical: "■ ", warning: "▲ ", unknown: "○ " };

/** Shows the status in the browser tab's title and icon. `heading` names the page; empty: the overview. */
export function showStatusInBrowserTab(heading: () => string): void {
  effect(() => {
    const { level, title } = verdict.value;
    const name = heading();
    const text = name === "" ? title : `${name} · ${attention.value?.cluster ?? "Konsul"}`;
    document.title = `${SIGNS[level] ?? ""}${titleMark()}${visibleText(text)}`;
  });
  const shown = computed(() => ICONS[verdict.value.level] ?? NEUTRAL_ICON);
  effect(() => {
    const shape = shown.value;
    const icon = document.querySelector("link[rel=icon]");
    const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${shape}</svg>`;
    icon?.setAttribute("href", `data:image/svg+xml,${encodeURIComponent(svg)}`);
  });
}
