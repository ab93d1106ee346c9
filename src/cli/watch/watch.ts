import { parseDuration } from "../../config/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { write } from "../terminal/standard-output.ts";
import { renderFiles, targetOf } from "./render-files.ts";
import { backoffMs, commandRunner } from "./run-on-change.ts";
import { SourceCache, type Debounce } from "./source-cache.ts";
import { nameOf, type Source, type State } from "./source.ts";

const AT_ONCE: Debounce = { leastMs: 0, mostMs: 0 };

/**
 * Runs a command with the present state of a source, and again after each change. Or keeps files up to date that are
 * made from templates.
 */
export async function watch(args: ParsedArgs): Promise<number> {
  const templates = args.all("template");
  const sources = sourcesOf(args);
  const [source] = sources;
  if (sources.length + Math.min(1, templates.length) !== 1)
    throw new UsageError("Give one of --key KEY, --prefix PREFIX, --service NAME, --services, or --template");
  const calm = calmOf(args.one("wait"));
  if (calm !== undefined && templates.length === 0) throw new UsageError("--wait goes with --template");
  const client = new Client(args);
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.json("GET", "/health/live");
  if (source !== undefined) return watchSource(args, client, source);
  if (args.positionals.length > 0)
    throw new UsageError("A command stands in --template IN:OUT:COMMAND, as each file may have its own");
  return renderFiles(client, templates.map(targetOf), { isOnce: args.has("once"), calm, run: commandRunner() });
}

/** `MIN:MAX` or `MIN`, as in consul-template. @throws UsageError */
function calmOf(written: string | undefined): Debounce | undefined {
  if (written === undefined) return undefined;
  const [least, most, ...more] = written.split(":").map(parseDuration);
  if (least?.ok !== true || most?.ok === false || more.length > 0)
    throw new UsageError(`--wait must be MIN:MAX such as 5s:30s: it is "${written}"`);
  const mostMs = most === undefined ? least.value * 4 : most.value;
  if (mostMs < least.value) throw new UsageError(`--wait must be MIN:MAX, and ${written} begins with the longer time`);
  return { leastMs: least.value, mostMs };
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
 * While the command runs, changes gather: it is called next with the newest state. A command that fails is called again
 * with the same state.
 */
async function watchSource(args: ParsedArgs, client: Client, source: Source): Promise<number> {
  const [run, known] = [commandRunner(), new SourceCache(client)];
  let seen: State | undefined;
  for (let failures = 0; ;) {
    const state = known.get(source);
    if (state?.isThere === false && state !== seen) {
      // An empty configuration in the place of a good one would do harm.
      say.info(`There is no ${nameOf(source)}: waiting for it`);
      failures = 0;
    } else if (state?.isThere === true && (state !== seen || failures > 0)) {
      const code = args.positionals.length === 0 ? await print(state.bytes) : await run(args.positionals, state.bytes);
      if (args.has("once")) return code;
      failures = code === 0 ? 0 : failures + 1;
    }
    seen = state;
    await known.changed(AT_ONCE, failures === 0 ? undefined : backoffMs(failures));
  }
}

async function print(bytes: Uint8Array): Promise<number> {
  await write(bytes);
  if (bytes.at(-1) !== 0x0a) await write("\n");
  return 0;
}
