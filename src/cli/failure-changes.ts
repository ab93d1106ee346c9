import { printable } from "../base/index.ts";
import { listIn, toFields } from "./agent-api/json-record.ts";
import { changeLine, likelyCauses } from "./cluster/problems.ts";
import type { ParsedArgs } from "./command.ts";
import { commandText } from "./kv/command-text.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The lines that name the likely causes of a service's failure, each with its undo. Empty if there are none. */
export function changesBeforeFailure(attention: Fields, args: ParsedArgs, name: string): readonly string[] {
  const outages = [
    ...listIn(attention, "items").filter(({ subject }) => toFields(subject)["service"] === name),
    ...listIn(attention, "incidents").filter((incident) =>
      [...listIn(incident, "down"), ...listIn(incident, "hurt")].some((service) => service["name"] === name),
    ),
  ];
  const lines = likelyCauses(outages).flatMap((change) => linesOf(args, change));
  return lines.length === 0 ? [] : ["Changes before the failure:", ...lines];
}

function linesOf(args: ParsedArgs, change: Fields): readonly string[] {
  const { key, index, is_latest: isLatest } = change;
  const author = toFields(change["by_subject"])["name"] ?? change["by_name"];
  const line = changeLine(change) + (typeof author === "string" ? ` by ${printable(author)}` : "");
  if (isLatest !== true) return [`${line}, and has changed since`];
  // No quoting of control characters works in every shell.
  if (typeof key !== "string" || printable(key) !== key) return [line];
  const flags = ["--to", String(Number(index) - 1), "--keep-since", String(index)];
  return [line, `  Undo: ${commandText(args, "revert", { key }, flags)}`];
}
