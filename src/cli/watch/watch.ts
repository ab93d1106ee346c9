import { parseDuration } from "../../config/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { readInheritance } from "../processes/inheritance.ts";
import { say } from "../terminal/messages.ts";
import { write } from "../terminal/standard-output.ts";
import { renderFiles, targetOf, type WatchOptions } from "./render-files.ts";
import { commandFailure, keepReported, type Health } from "./report.ts";
import { commandRunner, retryPauseMs } from "./run-on-change.ts";
import { SourceCache, type Debounce } from "./source-cache.ts";
import { nameOf, type Source, type State } from "./source.ts";

const COMMAND_TIMEOUT_MS_MAX = 24 * 3_600_000;
/** Without --command-timeout, a reload command counts as hung after this time. */
const HUNG_MS = 30_000;

/** Runs a command with the current state of a source and after each change, or keeps rendered templates up to date. */
export async function watch(args: ParsedArgs): Promise<number> {
  const inheritance = readInheritance();
  const templates = args.all("template");
  const sources = sourcesOf(args);
  const [source] = sources;
  if (sources.length + Math.min(1, templates.length) !== 1)
    throw new UsageError("Use exactly one of --key KEY, --prefix PREFIX, --service NAME, --services, or --template");
  const debounce = parseDebounce(args.one("wait"));
  if (debounce !== undefined && templates.length === 0) throw new UsageError("--wait needs --template");
  if (args.has("passing") && !args.has("service")) say.warn("--passing has no effect without --service");
  const timeoutMs = parseCommandTimeout(args.one("command-timeout"));
  const reportAs = args.one("report-as");
  for (const flag of ["once", "datacenter"])
    if (reportAs !== undefined && args.has(flag)) throw new UsageError(`--report-as cannot be used with --${flag}`);
  if (reportAs === "") throw new UsageError("--report-as must not be empty");
  const client = new Client(args);
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.json("GET", "/health/live");
  // Consul's API reports a name without a link like an outage, for which a template would wait.
  if (args.has("datacenter")) await checkDatacenter(client);
  const run = commandRunner(timeoutMs, inheritance);
  const isOnce = args.has("once");
  const hungMs = isOnce || timeoutMs !== undefined ? undefined : HUNG_MS;
  const options = { isOnce, isStale: args.has("stale"), debounce, run, hungMs, reportAs };
  if (source !== undefined) return watchSource(args, client, source, options);
  if (args.positionals.length > 0)
    throw new UsageError("With --template, put the command into the flag: --template IN:OUT:COMMAND");
  return renderFiles(client, templates.map(targetOf), options);
}

/** `MIN:MAX` or `MIN`, as in consul-template. @throws UsageError */
function parseDebounce(written: string | undefined): Debounce | undefined {
  if (written === undefined) return undefined;
  const [min, max, ...more] = written.split(":").map(parseDuration);
  if (min?.ok !== true || max?.ok === false || more.length > 0)
    throw new UsageError(`--wait must be MIN:MAX such as 5s:30s: it is "${written}"`);
  const maxMs = max === undefined ? min.value * 4 : max.value;
  if (maxMs < min.value) throw new UsageError(`--wait must be MIN:MAX with MIN at most MAX: it is "${written}"`);
  return { minMs: min.value, maxMs };
}

/** As in consul-template, 0 means no limit. @throws UsageError */
function parseCommandTimeout(written = "0s"): number | undefined {
  const parsed = parseDuration(written);
  if (!parsed.ok || parsed.value > COMMAND_TIMEOUT_MS_MAX)
    throw new UsageError(`--command-timeout must be a duration of at most 24h, such as 30s: it is "${written}"`);
  return parsed.value === 0 ? undefined : parsed.value;
}

/** @throws CommandFailed if the client's datacenter is not linked */
async function checkDatacenter(client: Client): Promise<void> {
  const response = await client.request("GET", "/cluster/leader");
  if (response.status === 400) throw failure(response);
}

function sourcesOf(args: ParsedArgs): readonly Source[] {
  const [key, prefix, service] = [args.one("key"), args.one("prefix"), args.one("service")];
  return [
    ...(key === undefined ? [] : [{ kind: "key", key } as const]),
    ...(prefix === undefined ? [] : [{ kind: "prefix", prefix } as const]),
    ...(service === undefined ? [] : [{ kind: "service", name: service, isPassing: args.has("passing") } as const]),
    ...(args.has("services") ? [{ kind: "services" } as const] : []),
  ];
}

/**
 * Changes are coalesced while the command runs, and it next gets the newest state. A failed command is retried with the
 * same state.
 */
async function watchSource(args: ParsedArgs, client: Client, source: Source, options: WatchOptions): Promise<number> {
  const known = new SourceCache(client, options);
  let seen: State | undefined;
  let code: number | undefined;
  let hungAt = Infinity;
  const look = (): Health => ({
    failure: seen?.exists === false ? "the key is missing" : commandFailure(performance.now() > hungAt, code),
    isStarting: code === undefined,
  });
  if (options.reportAs !== undefined) void keepReported(client, options.reportAs, known, look);
  for (let failures = 0; ;) {
    const { state } = known.get(source);
    if (state instanceof Error) throw state;
    const isNew = state !== seen;
    seen = state;
    if (state?.exists === false && isNew) {
      // Replacing a good configuration with an empty one would do harm.
      say.info(`There is no ${nameOf(source)}: waiting for it`);
      failures = 0;
    } else if (state?.exists === true && (isNew || failures > 0)) {
      hungAt = performance.now() + (options.hungMs ?? Infinity);
      code =
        args.positionals.length === 0 ? await print(state.bytes) : await options.run(args.positionals, state.bytes);
      hungAt = Infinity;
      if (options.isOnce) return code;
      failures = code === 0 ? 0 : failures + 1;
    }
    await known.changed(failures === 0 ? undefined : retryPauseMs(failures));
  }
}

async function print(bytes: Uint8Array): Promise<number> {
  await write(bytes);
  if (bytes.at(-1) !== 0x0a) await write("\n");
  return 0;
}
