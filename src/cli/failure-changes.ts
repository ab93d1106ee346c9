import { printable } from "../base/index.ts";
import type { Client } from "./agent-api/client.ts";
import { listIn, toFields, toRecord } from "./agent-api/json-record.ts";
import { timeOf } from "./cluster/problems.ts";
import type { ParsedArgs } from "./command.ts";
import { commandText } from "./kv/command-text.ts";
import { keepWhole } from "./terminal/layout.ts";
import { text } from "./terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

const TIMEOUT_MS = 3000;
const CHANGES_MAX = 5;

/**
 * The lines that name the likely causes of a service's failure, in the server's order, each with its undo. Values are
 * not shown. Empty if there are none, or if no server responds in time.
 */
export async function changesBeforeFailure(client: Client, args: ParsedArgs, name: string): Promise<readonly string[]> {
  const response = await client.transport
    .request({ method: "GET", path: "/cluster/attention", attemptMs: TIMEOUT_MS, shouldRetry: () => false })
    .catch(() => undefined);
  if (response?.status !== 200) return [];
  const status = toRecord(response.bytes);
  const outages = [
    ...listIn(status, "items").filter(({ subject }) => toFields(subject)["service"] === name),
    ...listIn(status, "incidents").filter((incident) =>
      [...listIn(incident, "down"), ...listIn(incident, "hurt")].some((service) => service["name"] === name),
    ),
  ];
  const suspects = outages
    .flatMap((outage) => listIn(outage, "before"))
    // A server of an earlier release does not send `is_suspect`.
    .filter(({ service, is_suspect: isSuspect = service !== "" }) => isSuspect === true);
  const distinct = new Map(suspects.map((change) => [JSON.stringify([change["index"], change["key"]]), change]));
  const lines = [...distinct.values()].slice(0, CHANGES_MAX).flatMap((change) => linesOf(args, change));
  return lines.length === 0 ? [] : ["Changes before the failure:", ...lines];
}

function linesOf(args: ParsedArgs, change: Fields): readonly string[] {
  const { key, index, time, was, now, is_latest: isLatest } = change;
  const author = toFields(change["by_subject"])["name"] ?? change["by_name"];
  const verb = was === null ? "created" : now === null ? "deleted" : "changed";
  const by = typeof author === "string" ? ` by ${author}` : "";
  const line = printable(`  ${keepWhole(text(key))} was ${verb} at ${timeOf(time)}${by}`);
  if (isLatest !== true) return [`${line}, and has changed since`];
  // No quoting of control characters works in every shell.
  if (typeof key !== "string" || printable(key) !== key) return [line];
  const flags = ["--to", String(Number(index) - 1), "--keep-since", String(index)];
  return [line, `  Undo: ${commandText(args, "revert", { key }, flags)}`];
}
