import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder, tracked } from "../e2e/agent-process.ts";
import type { Requests } from "./systems.ts";

/**
 * As long as the timeout of Konsul's clients. Large values on a busy machine take longer than wrk's default of two
 * seconds.
 */
const TIMEOUT_SECONDS = 30;
/** wrk needs several ms for a TLS handshake, so a load with many connections lasts longer. */
const HANDSHAKES_A_SECOND = 256;

export interface Load {
  /** Counts only successes. */
  readonly perSecond: number;
  readonly requests: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Failed answers, and requests without an answer. */
  readonly failures: number;
  /** CPU time of the load generator. */
  readonly cpuMicros: number;
}

const BASE64 = `
local abc = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
function b64(s)
  local out = {}
  for i = 1, #s, 3 do
    local a, b, c = s:byte(i, i + 2)
    local n = a * 65536 + (b or 0) * 256 + (c or 0)
    local function ch(k) local x = math.floor(n / 64 ^ k) % 64 + 1 return abc:sub(x, x) end
    out[#out + 1] = ch(3) .. ch(2) .. (b and ch(1) or "=") .. (c and ch(0) or "=")
  end
  return table.concat(out)
end
`;

/** Defines `micros()`, and `worker`, through which `done` reads the variables of the load. */
const TIMING = `
local ffi = require("ffi")
ffi.cdef[[ struct bench_time { long seconds; long nanos; }; int clock_gettime(int, struct bench_time *); ]]
local clock = ffi.new("struct bench_time")
local function micros() ffi.C.clock_gettime(1, clock) return tonumber(clock.seconds) * 1e6 + tonumber(clock.nanos) / 1e3 end
local worker
function setup(thread) worker = thread end
`;

/**
 * Records the time of each request of a single client. wrk's own percentiles would add requests that never happened:
 * for each slow request, those that could have been sent meanwhile. That puts a fast system at a disadvantage. A single
 * client sends the next request when it has the answer, so the time in between is the duration of the previous request.
 * The first call only tests the script.
 */
const ONE_CLIENT = `
took = {}
local make, calls, sent = request, 0, 0
function request()
  if calls > 1 then took[calls - 1] = micros() - sent end
  calls = calls + 1
  local made = make()
  sent = micros()
  return made
end
function done()
  local all = worker:get("took")
  table.sort(all)
  for _, share in ipairs({ 50, 99 }) do
    print(string.format("one client: %d%% %.1fus", share, all[math.floor(#all * share / 100) + 1] or 0 / 0))
  end
end
`;

/** wrk itself takes a redirect for a success. Reading each response costs it a little CPU time. */
const ONLY_200 = `
ffi.cdef[[ void _exit(int); ]]
function response(status, _, body)
  if status == 200 then return end
  io.stderr:write("a response has the status ", status, ": ", body or "", "\\n")
  ffi.C._exit(1)
end
`;

/**
 * wrk's own rate includes the TLS handshakes, which take a good part of a short load. This one counts from the moment
 * when every connection has a request in flight. The first call only tests the script.
 */
const onceConnected = (clients: number): string => `
answered, began, ended = 0, 0, 0
local make, check, inFlight = request, response, -1
function request()
  inFlight = inFlight + 1
  if began == 0 and inFlight == ${clients} then began = micros() end
  return make()
end
function response(status, headers, body)
  if check then check(status, headers, body) end
  inFlight = inFlight - 1
  if began > 0 then answered, ended = answered + 1, micros() end
end
function done()
  local count, took = worker:get("answered"), worker:get("ended") - worker:get("began")
  if count > ${clients} then print(string.format("once connected: %.2f", count * 1e6 / took)) end
end
`;

export interface WrkOptions {
  readonly clients: number;
  readonly seconds: number;
  /** The load throws at the first response that is not 200. */
  readonly isStrict?: boolean;
}

/** The same external load generator for every system: HTTP keep-alive, one thread, this many connections. */
export async function wrk(url: string, requests: Requests, options: WrkOptions): Promise<Load> {
  return startWrk(url, requests, options).ended;
}

export interface RunningLoad {
  readonly ended: Promise<Load>;
  /** Ends the load early. */
  stop(): Promise<Load>;
}

/** A load that runs in the background. */
export function startWrk(url: string, requests: Requests, options: WrkOptions): RunningLoad {
  const { clients } = options;
  const seconds = options.seconds + (url.startsWith("https:") ? Math.floor(clients / HANDSHAKES_A_SECOND) : 0);
  const folder = temporaryFolder("konsul-wrk");
  const script = join(folder, "load.lua");
  writeFileSync(script, scriptOf(url, requests, options));
  const child = tracked(
    Bun.spawn(
      ["wrk", "-t1", `-c${clients}`, `-d${seconds}s`, "--latency", `--timeout=${TIMEOUT_SECONDS}s`, "-s", script, url],
      { stdin: "ignore", stdout: "pipe", stderr: "pipe" },
    ),
  );
  const ended = summaryOf(child).finally(() => rmSync(folder, { recursive: true, force: true }));
  return {
    ended,
    stop: async () => {
      child.kill("SIGINT");
      return ended;
    },
  };
}

/** The seed differs for each load. Otherwise every load would write the same few of many keys. */
function scriptOf(
  url: string,
  { method, path, body = "nil", json = false, headers = {} }: Requests,
  { clients, isStrict = false }: WrkOptions,
): string {
  return [
    `math.randomseed(${Math.floor(Math.random() * 2 ** 31)})`,
    BASE64,
    TIMING,
    json ? 'wrk.headers["Content-Type"] = "application/json"' : "",
    ...Object.entries(headers).map(([name, value]) => `wrk.headers["${name}"] = "${value}"`),
    isStrict ? ONLY_200 : "",
    `function request() return wrk.format("${method}", ${path}, nil, ${body}) end`,
    clients === 1 ? ONE_CLIENT : "",
    clients > 1 && url.startsWith("https:") ? onceConnected(clients) : "",
  ].join("\n");
}

async function summaryOf(child: Bun.Subprocess<"ignore", "pipe", "pipe">): Promise<Load> {
  const [text, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  const code = await child.exited;
  const counted = countedIn(text);
  if (code !== 0 || counted === undefined) throw new Error(`wrk ended with ${code}: ${problems.trim()} ${text.trim()}`);
  return { ...counted, cpuMicros: Number(child.resourceUsage()?.cpuTime.total ?? NaN) };
}

/** The figures in wrk's summary; undefined: there is none. */
export function countedIn(text: string): Omit<Load, "cpuMicros"> | undefined {
  const failed = Number(/Non-2xx or 3xx responses: (\d+)/.exec(text)?.[1] ?? 0);
  const errors = /Socket errors: connect (\d+), read (\d+), write (\d+), timeout (\d+)/.exec(text)?.slice(1) ?? [];
  const requests = Number(/(\d+) requests in/.exec(text)?.[1] ?? NaN);
  const answers = Number((/once connected: ([\d.]+)/.exec(text) ?? /Requests\/sec:\s+([\d.]+)/.exec(text))?.[1] ?? NaN);
  if (Number.isNaN(requests) || Number.isNaN(answers)) return undefined;
  return {
    perSecond: requests === 0 ? 0 : answers * (1 - failed / requests),
    requests,
    p50Ms: millisecondsOf(50, text),
    p99Ms: millisecondsOf(99, text),
    failures: failed + errors.reduce((sum, one) => sum + Number(one), 0),
  };
}

/** The recorded percentile of a single client if there is one, else wrk's own. */
function millisecondsOf(percent: number, text: string): number {
  const [, value, unit] =
    new RegExp(`one client: ${percent}% ([\\d.]+)(us)`).exec(text) ??
    new RegExp(`^ +${percent}% +([\\d.]+)(us|ms|s)$`, "m").exec(text) ??
    [];
  const factor = unit === "us" ? 0.001 : unit === "s" ? 1000 : 1;
  return Number(value ?? NaN) * factor;
}
