import { parseDuration } from "../../config/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { write } from "../terminal/standard-output.ts";
import { renderFiles, targetOf } from "./render-files.ts";
import { commandRunner, retryPauseMs } from "./run-on-change.ts";
import { SourceCache, type Debounce } from "./source-cache.ts";
import { nameOf, type Source, type State } from "./source.ts";

const NO_DEBOUNCE: Debounce = { minMs: 0, maxMs: 0 };

/** Runs a command with the current state of a source and after each change, or keeps rendered templates up to date. */
export async function watch(args: ParsedArgs): Promise<number> {
  const templates = args.all("template");
  const sources = sourcesOf(args);
  const [source] = sources;
  if (sources.length + Math.min(1, templates.length) !== 1)
    throw new UsageError("Use exactly one of --key KEY, --prefix PREFIX, --service NAME, --services, or --template");
  const debounce = parseDebounce(args.one("wait"));
  if (debounce !== undefined && templates.length === 0) throw new UsageError("--wait needs --template");
  if (args.has("passing") && !args.has("service")) say.warn("--passing has no effect without --service");
  const client = new Client(args);
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.json("GET", "/health/live");
  // Consul's API reports a name without a link like an outage, for which a template would wait.
  if (args.has("datacenter")) await checkDatacenter(client);
  if (source !== undefined) return watchSource(args, client, source);
  if (args.positionals.length > 0)
    throw new UsageError("With --template, put the command into the flag: --template IN:OUT:COMMAND");
  return renderFiles(client, templates.map(targetOf), { isOnce: args.has("once"), debounce, run: commandRunner() });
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
async function watchSource(args: ParsedArgs, client: Client, source: Source): Promise<number> {
  const [run, known] = [commandRunner(), new SourceCache(client)];
  let seen: State | undefined;
  for (let failures = 0; ;) {
    const state = known.get(source);
    if (state?.exists === false && state !== seen) {
      // Replacing a good configuration with an empty one would do harm.
      say.info(`There is no ${nameOf(source)}: waiting for it`);
      failures = 0;
    } else if (state?.exists === true && (state !== seen || failures > 0)) {
      const code = args.positionals.length === 0 ? await print(state.bytes) : await run(args.positionals, state.bytes);
      if (args.has("once")) return code;
      failures = code === 0 ? 0 : failures + 1;
    }
    seen = state;
    await known.changed(NO_DEBOUNCE, failures === 0 ? undefined : retryPauseMs(failures));
  }
}

async function print(bytes: Uint8Array): Promise<number> {
  await write(bytes);
  if (bytes.at(-1) !== 0x0a) await write("\n");
  return 0;
}
