import { resolve } from "node:path";
import { VERSION, COMMIT } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { Call } from "../command.ts";
import { CommandFailed, UsageError } from "../failures.ts";
import { say } from "../terminal/messages.ts";
import { answer, print, text } from "../terminal/output.ts";
import { timeInName, writeBundle } from "./support-bundle.ts";

const PROFILE_SECONDS_MAX = 60;

/** Files of the bundle, each with the route that gives its content. */
const ROUTES: Readonly<Record<string, string>> = {
  "status.json": "/cluster/status",
  "health.json": "/health",
  "ready.json": "/health/ready",
  "config.json": "/cluster/config",
  "autopilot.json": "/cluster/autopilot",
  "autopilot-state.json": "/cluster/autopilot/state",
  "metrics.txt": "/metrics",
};

/** Gathers the state of an agent for its support, without secrets and without values of keys. */
export async function debug(call: Call): Promise<number> {
  const seconds = integer(call, "profile", 5, PROFILE_SECONDS_MAX);
  const client = new Client(call);
  const files = new Map<string, string>();
  const problems: string[] = [];
  const own = await agentFiles(client, seconds, problems);
  for (const [name, content] of own.files) files.set(name, content);
  for (const [name, path] of Object.entries(ROUTES)) {
    try {
      files.set(name, new TextDecoder().decode((await client.attempt("GET", path)).bytes));
    } catch (cause) {
      if (!(cause instanceof CommandFailed)) throw cause;
      problems.push(`${name}: ${cause.message}`);
    }
  }
  if (files.size === 0) throw new CommandFailed(problems[0] ?? "The agent gave nothing");
  if (problems.length > 0) files.set("problems.txt", `${problems.join("\n")}\n`);
  const out = resolve(call.one("out") ?? `konsul-debug-${timeInName()}.zip`);
  await writeBundle(out, files);
  const parts = [...files.keys()];
  answer(call, { file: out, parts, problems }, { text: `Wrote ${out}: ${parts.join(", ")}` });
  if (!call.has("json")) for (const problem of problems) say.error(problem);
  return problems.length === 0 ? 0 : 1;
}

interface Gathered {
  readonly files: readonly (readonly [string, string])[];
}

/** Settings, log lines, versions and a profile, which only the agent itself has. */
async function agentFiles(client: Client, seconds: number, problems: string[]): Promise<Gathered> {
  try {
    const chunks: Uint8Array[] = [];
    for await (const chunk of client.download(`/debug?profile=${seconds}`, seconds * 1000)) chunks.push(chunk);
    const { settings, log, profile, ...versions } = toRecord(Buffer.concat(chunks));
    const lines = Array.isArray(log) ? log.map(text) : [];
    const client_version = { version: VERSION, commit: COMMIT };
    return {
      files: [
        ["versions.json", pretty({ ...versions, client: client_version })],
        ["settings.json", pretty(settings)],
        ["log.txt", lines.map((line) => `${line}\n`).join("")],
        ...(seconds === 0 ? [] : ([["processor.cpuprofile", JSON.stringify(profile)]] as const)),
      ],
    };
  } catch (cause) {
    if (!(cause instanceof CommandFailed)) throw cause;
    problems.push(`settings, log and profile: ${cause.message}`);
    return { files: [] };
  }
}

function pretty(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}

function integer(call: Call, name: string, otherwise: number, max: number): number {
  const written = call.one(name);
  if (written === undefined) return otherwise;
  if (!/^\d{1,15}$/.test(written) || Number(written) > max) {
    throw new UsageError(`--${name} must be a whole number from 0 to ${max}: it is "${written}"`);
  }
  return Number(written);
}

/** Prints the log entries of a stopped agent's folder as JSON lines. */
export async function debugLog(call: Call): Promise<number> {
  const { dumpLog } = await import("../../agent/index.ts");
  const [folder = ""] = call.positions;
  const dump = {
    from: integer(call, "from", 0, Number.MAX_SAFE_INTEGER),
    to: integer(call, "to", Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    hasValues: call.has("values"),
    acceptLoss: call.has("accept-loss"),
  };
  const dumped = await dumpLog(resolve(folder), dump, (entry) => print(JSON.stringify(entry)));
  if (!dumped.ok) throw new CommandFailed(dumped.error);
  return 0;
}
