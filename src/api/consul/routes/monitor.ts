import { Failure, whileAllowed } from "../../../app/index.ts";
import { utf8 } from "../../../base/index.ts";
import type { LogFields, LogReader } from "../../../telemetry/index.ts";
import type { Reply } from "../reply.ts";
import { byteStream } from "../archive/byte-stream.ts";
import { badRequest } from "../consul-error.ts";
import type { Call, Route } from "../route.ts";

export const MONITOR_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "agent/monitor",
    atClient: "process",
    isAboutServers: true,
    needs: ["agent", "read"],
    summary: "Streams this agent's log",
    query: { loglevel: "trace, debug, info, warn or error; info by default", logjson: "JSON lines" },
    handle: monitor,
  },
];

const LEVELS: ReadonlyMap<string, LogReader["level"]> = new Map([
  ["trace", "debug"],
  ["debug", "debug"],
  ["info", "info"],
  ["warn", "warn"],
  ["err", "error"],
  ["error", "error"],
]);

/** String fields that never name a key or a service. */
const WITHOUT_DATA = new Set([
  "actor",
  "address",
  "leader",
  "member",
  "method",
  "request_id",
  "role",
  "route",
  "server",
]);

/** A reader that is slower than the log misses lines. */
const LINES_MAX = 1000;
/** The server closes a connection that is idle for some minutes. */
const SILENCE_MS_MAX = 60_000;

function monitor(call: Call): Reply {
  const name = call.query.text("loglevel") ?? "info";
  const level = LEVELS.get(name.toLowerCase());
  if (level === undefined) throw badRequest(`Unknown log level: ${name}`);
  const format = call.query.has("logjson") ? "json" : "text";
  return {
    body: { bytes: byteStream(linesOf(call, { level, format })), type: "text/plain; charset=utf-8" },
    // nginx would hold the lines back until its buffer is full.
    headers: { "X-Accel-Buffering": "no" },
  };
}

/** Waits for the next line. False: the stream must end. */
async function untilLogged({ context: { replica }, caller }: Call, logged: AbortSignal): Promise<boolean> {
  const sleep = async (signal = logged): Promise<boolean> =>
    (await replica.sleep(SILENCE_MS_MAX, signal, caller.application)) === undefined;
  return whileAllowed(replica, { caller, signal: logged }, sleep).catch((cause: unknown) => {
    if (cause instanceof Failure) return false;
    throw cause;
  });
}

function readsAllData({ caller }: Call): boolean {
  return (["kv", "service"] as const).every((resource) =>
    caller.may({ resource, capability: "read", scope: { prefix: "" } }),
  );
}

/** Paths and reasons in the log name keys and services, which the permission to read the log does not cover. */
function withoutData(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value !== "string" || WITHOUT_DATA.has(name) ? value : "(hidden)",
    ]),
  );
}

async function* linesOf(
  call: Call,
  { level, format }: Pick<LogReader, "level" | "format">,
): AsyncGenerator<Uint8Array> {
  const { context, request } = call;
  let waiting = new AbortController();
  const lines: string[] = [];
  const write = (line: string): void => {
    if (lines.length < LINES_MAX) lines.push(`${format === "json" ? toJsonLine(line) : toTextLine(line)}\n`);
    waiting.abort();
  };
  let showsData = readsAllData(call);
  const redact = (fields: LogFields): LogFields => (showsData ? fields : withoutData(fields));
  const { say, stop } = context.logger.follow({ level, format, write, redact });
  try {
    // Clients wait for the response headers, which are sent with the first byte.
    say("The lines of the log follow");
    while (!request.signal.aborted) {
      await call.caller.refresh();
      if (call.caller.rejection() !== undefined) return;
      showsData = readsAllData(call);
      if (lines.length > 0) {
        yield utf8(lines.splice(0).join(""));
        continue;
      }
      waiting = new AbortController();
      const signal = AbortSignal.any([request.signal, waiting.signal]);
      if (!(await untilLogged(call, signal))) return;
      if (lines.length === 0) say("Nothing was logged for a minute");
    }
  } finally {
    stop();
  }
}

/** Clients look for the level in brackets. */
function toTextLine(line: string): string {
  return line.replace(/^(\S+) ([A-Z]+) */, "$1 [$2] ");
}

/** The log writes these fields first, in this order. */
function toJsonLine(line: string): string {
  const [, time, level] = /^{"time":("[^"]*"),"level":("[^"]*"),/.exec(line) ?? [];
  const rest = line.slice(line.indexOf('"message":') + 1);
  return `{"@timestamp":${time},"@level":${level},"@module":"agent","@${rest}`;
}
