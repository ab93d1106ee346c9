import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { parseDuration } from "../../base/index.ts";
import { CommandFailed, fileTimestamp, Unreachable, UsageError, writeBundle, type ConsulClient } from "../index.ts";
import { apiCommand } from "./api-command.ts";
import { duration, ignored, string, strings, boolean, type Command } from "./declaration.ts";
import { out, printError } from "./output.ts";
import type { Args } from "./args.ts";

export const DEBUG_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "debug",
    summary: "Captures a debug archive from an agent for some minutes; an interrupt ends it early",
    flags: {
      capture: strings("only agent, host, members, metrics or logs"),
      duration: duration("how long metrics and log lines are recorded; 5m by default"),
      interval: duration("time between two captures of the metrics; 30s by default"),
      output: string("the name of the archive without its extension; consul-debug-TIME by default"),
      archive: boolean("=false writes a directory instead of the archive"),
      since: ignored(string("how old log lines may be"), "the log is recorded from now on"),
    },
    run: debug,
  }),
];

/** Targets that are fetched once, by file name. */
const ONCE: Readonly<Record<string, string>> = {
  agent: "agent/self",
  host: "agent/host",
  members: "agent/members",
};
const TARGETS = [...Object.keys(ONCE), "metrics", "logs"];

async function debug(client: ConsulClient, args: Args): Promise<void> {
  const targets = targetsOf(args);
  const [durationMs, intervalMs] = [timeOf(args, "duration", "5m"), timeOf(args, "interval", "30s")];
  const isArchive = args.one("archive") === undefined || args.has("archive");
  const file = `${args.one("output") ?? `consul-debug-${fileTimestamp()}`}${isArchive ? ".tar.gz" : ""}`;
  if (existsSync(file)) throw new CommandFailed(`${file} already exists: name another one with -output`);
  const files = new Map<string, string>();
  for (const [target, path] of Object.entries(ONCE))
    if (targets.includes(target))
      await attempt(target, async () => {
        files.set(`${target}.json`, `${JSON.stringify(await client.json(path), undefined, 2)}\n`);
      });
  const interrupt = new AbortController();
  process.once("SIGINT", () => interrupt.abort());
  const end = AbortSignal.any([interrupt.signal, AbortSignal.timeout(durationMs)]);
  const add = (name: string, part: string): void => void files.set(name, `${files.get(name) ?? ""}${part}`);
  await Promise.all([
    targets.includes("metrics")
      ? attempt("metrics", async () => recordMetrics(client, add, { end, intervalMs }))
      : undefined,
    targets.includes("logs") ? attempt("logs", async () => recordLog(client, add, end)) : undefined,
  ]);
  if (files.size === 0) throw new CommandFailed("The agent returned nothing");
  await writeBundle(file, files);
  out(`Saved debug archive: ${file}`);
}

/** @throws UsageError */
function targetsOf(args: Args): readonly string[] {
  const wanted = args.all("capture");
  const unknown = wanted.find((target) => !TARGETS.includes(target));
  if (unknown === "pprof") throw new UsageError("-capture=pprof is for programs in Go: use konsul debug --profile");
  if (unknown !== undefined) throw new UsageError(`-capture takes ${TARGETS.join(", ")}, not ${unknown}`);
  return wanted.length === 0 ? TARGETS : wanted;
}

function timeOf(args: Args, flag: string, fallback: string): number {
  const ms = parseDuration(args.one(flag) ?? fallback) ?? 0;
  if (ms <= 0) throw new UsageError(`-${flag} must be longer than 0`);
  return ms;
}

/** A failed target is reported, and the others are still captured. @throws Unreachable */
async function attempt(target: string, record: () => Promise<void>): Promise<void> {
  try {
    await record();
  } catch (cause) {
    if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    printError(`${target}: ${cause.message}`);
  }
}

type Add = (file: string, part: string) => void;

/** One line for each record. */
async function recordMetrics(
  client: ConsulClient,
  add: Add,
  { end, intervalMs }: { readonly end: AbortSignal; readonly intervalMs: number },
): Promise<void> {
  while (!end.aborted) {
    add("metrics.json", `${JSON.stringify(await client.json("agent/metrics"))}\n`);
    await setTimeout(intervalMs, undefined, { signal: end }).catch(() => undefined);
  }
}

async function recordLog(client: ConsulClient, add: Add, end: AbortSignal): Promise<void> {
  const { body } = await client.download("agent/monitor", { query: { loglevel: "debug" } });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  end.addEventListener("abort", () => void reader?.cancel());
  for (let part = await reader?.read(); part?.done === false; part = await reader?.read()) {
    add("consul.log", part.value);
    // The recording may have ended before the response began, and so before the listener was added.
    if (end.aborted) await reader?.cancel();
  }
}
