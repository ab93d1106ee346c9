// The response of `/cluster/attention` as lines of text: what the overview of the web UI shows.
import { printable } from "../../base/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { paint } from "../terminal/colours.ts";
import { text as cell } from "../terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

const DEGRADED_NAMED_MAX = 5;
const CHANGES_MAX = 5;

export function headline(verdict: unknown): readonly string[] {
  const { level, title, text: why, since } = toFields(verdict);
  if (typeof title !== "string") return [];
  const colour = level === "critical" ? "red" : level === "ok" ? undefined : "yellow";
  return [
    `${colour === undefined ? text(title) : paint(colour, text(title))}. ${text(why).replaceAll("{since}", timeOf(since))}`,
  ];
}

/** A line for each cause, followed by the related changes of keys. Causes that take a service down come first. */
export function problems({ items, incidents }: Fields): readonly string[] {
  const all = listOf(incidents);
  const grouped = new Set(all.flatMap(({ down, hurt }) => [...namesOf(down), ...namesOf(hurt)]));
  // A leader of an earlier release does not send `in_incident`.
  const separate = listOf(items).filter(
    ({ subject, in_incident: isGrouped = grouped.has(text(toFields(subject)["service"])) }) => isGrouped !== true,
  );
  const entries = [
    ...all.map((one) => ({ isDown: namesOf(one["down"]).length > 0, lines: [incidentLine(one), ...changeLines(one)] })),
    ...separate.map((one) => ({ isDown: one["state"] === "down", lines: [itemLine(one), ...changeLines(one)] })),
  ];
  return entries.toSorted((a, b) => Number(b.isDown) - Number(a.isDown)).flatMap(({ lines }) => lines);
}

function incidentLine({ cause, since, down, hurt }: Fields): string {
  const { kind, name } = toFields(cause);
  const title =
    kind === "machine"
      ? `Node ${text(name)} is unreachable`
      : `Checks fail ${kind === "address" ? "on" : "with"} ${text(name)}`;
  const [lost, degraded] = [namesOf(down), namesOf(hurt)];
  const more = degraded.length > DEGRADED_NAMED_MAX ? ", …" : "";
  return [
    `${paint("red", title)}${typeof since === "string" ? ` since ${timeOf(since)}` : ""}.`,
    ...(lost.length > 0 ? [`${lost.length} down: ${lost.join(", ")}.`] : []),
    ...(degraded.length > 0
      ? [`${degraded.length} degraded: ${degraded.slice(0, DEGRADED_NAMED_MAX).join(", ")}${more || "."}`]
      : []),
  ].join(" ");
}

function itemLine({ level, title, text: why, command, since }: Fields): string {
  const time = typeof since === "string" ? ` Since ${timeOf(since)}.` : "";
  const help = typeof command === "string" ? ` Command: ${command}` : "";
  return `${paint(level === "critical" ? "red" : "yellow", text(title))}. ${text(why)}${time}${help}`;
}

/** The keys that name an affected service. Their values are not shown: the status is often pasted into a chat. */
function changeLines({ before }: Fields): readonly string[] {
  return listOf(before)
    .filter(({ service }) => service !== "")
    .slice(0, CHANGES_MAX)
    .map(({ key, time }) => `  ${text(key)} was changed at ${timeOf(time)}`);
}

/** Names, keys and check outputs come from users, and must not control the terminal. */
function text(value: unknown): string {
  return printable(cell(value));
}

function timeOf(iso: unknown): string {
  if (typeof iso !== "string") return "";
  const isToday = iso.slice(0, 10) === new Date().toISOString().slice(0, 10);
  return `${isToday ? "" : `${iso.slice(0, 10)} `}${iso.slice(11, 19)} UTC`;
}

function namesOf(services: unknown): readonly string[] {
  return listOf(services).map(({ name }) => text(name));
}

function listOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map(toFields) : [];
}
