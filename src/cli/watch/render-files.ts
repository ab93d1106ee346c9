import type { Client } from "../agent-api/client.ts";
import { CommandFailed, Denied, UsageError } from "../errors.ts";
import { readText } from "../input.ts";
import { evaluate } from "../template/evaluate.ts";
import { unsupportedFunctionError } from "../template/functions.ts";
import { toBytes } from "../template/go-strings.ts";
import { parseTemplate } from "../template/parse.ts";
import { isStackOverflow } from "../template/signature.ts";
import { TemplateError, type Template } from "../template/syntax.ts";
import { say } from "../terminal/messages.ts";
import { FileFailure } from "./file-failure.ts";
import { Reloads, type ReloadOptions } from "./reloads.ts";
import { keepReported, type Health } from "./report.ts";
import { SourceCache, type Debounce, type Watched } from "./source-cache.ts";

/** A file that is rendered from a template. */
export interface Target {
  readonly input: string;
  readonly output: string;
  /** Runs in a shell when the file has changed. */
  readonly command: string | undefined;
}

/** @throws UsageError */
export function targetOf(written: string): Target {
  const [input = "", output = "", ...command] = written.split(":");
  if (input === "" || output === "")
    throw new UsageError(`--template must be IN:OUT or IN:OUT:COMMAND: it is "${written}"`);
  return { input, output, command: command.length === 0 ? undefined : command.join(":") };
}

export interface WatchOptions extends ReloadOptions {
  /** Return once all files are rendered. */
  readonly isOnce: boolean;
  /** Whether keys begin with a stale read. */
  readonly isStale: boolean;
  readonly debounce: Debounce | undefined;
  readonly reportAs?: string | undefined;
}

interface RenderedFile {
  readonly target: Target;
  readonly template: Template;
  /** What the last complete evaluation has read. An evaluation that lacks data may not reach all of it. */
  sources: ReadonlySet<Watched>;
  readonly failure: FileFailure;
  /** The result of the last evaluation. */
  outcome: Outcome;
}

/** Keeps the files up to date. Returns the exit code of a failed command. @throws CommandFailed */
export async function renderFiles(client: Client, targets: readonly Target[], options: WatchOptions): Promise<number> {
  const files = targets.map((target): RenderedFile => ({
    target,
    template: parsed(target.input),
    sources: new Set(),
    failure: new FileFailure(target.output),
    outcome: { kind: "loading" },
  }));
  const reloads = new Reloads(
    targets.flatMap(({ command }) => command ?? []),
    options,
  );
  const known = new SourceCache(client, options);
  if (options.reportAs !== undefined)
    void keepReported(client, options.reportAs, known, () => healthOf(files, reloads));
  try {
    await Promise.race([reloads.failure, keepRendered(files, known, reloads, options)]);
  } catch (cause) {
    // A command that was abandoned would run again at every start.
    await reloads.finish().catch(() => undefined);
    throw cause;
  }
  return reloads.finish();
}

function healthOf(files: readonly RenderedFile[], { health }: Reloads): Health {
  for (const { target, outcome } of files)
    if ("cause" in outcome)
      return { ...health, failure: `${target.output}: ${outcome.cause} (${target.input}, line ${outcome.line})` };
  return { ...health, isStarting: health.isStarting || files.some(({ outcome }) => outcome.kind === "loading") };
}

/** Returns only with `isOnce`. @throws CommandFailed */
async function keepRendered(
  files: readonly RenderedFile[],
  known: SourceCache,
  reloads: Reloads,
  { isOnce, debounce }: WatchOptions,
): Promise<void> {
  let reported: ReadonlySet<string> = new Set();
  for (;;) {
    const used = new Set<Watched>();
    for (const file of files) {
      const sources = new Set<Watched>();
      const outcome = render(file, known, sources);
      file.outcome = outcome;
      if (outcome.kind !== "loading") file.sources = sources;
      for (const source of sources.union(file.sources)) used.add(source);
      if (outcome.kind === "rendered") reloads.write(file.target.output, outcome.bytes, file.target.command);
      if (outcome.kind !== "failed") file.failure.pass(outcome.kind === "rendered");
      else file.failure.fail(outcome.error, isOnce || outcome.error instanceof Denied, performance.now());
    }
    known.keepOnly(used);
    const missing = new Set(files.flatMap(({ outcome }) => (outcome.kind === "missing" ? outcome.names : [])));
    for (const what of missing) if (!reported.has(what)) say.info(`There is no ${what}: waiting for it`);
    reported = missing;
    reloads.start();
    if (isOnce && files.every(({ outcome }) => outcome.kind === "rendered")) return;
    const dueAt = Math.min(...files.map(({ failure }) => failure.dueAt));
    await known.nextBatch(debounce, dueAt === Infinity ? undefined : Math.max(0, dueAt - performance.now()));
  }
}

/** The result of one evaluation of a template. */
type Outcome =
  | { readonly kind: "rendered"; readonly bytes: Uint8Array }
  | { readonly kind: "loading" }
  | { readonly kind: "missing"; readonly names: readonly string[]; readonly cause: string; readonly line: number }
  | { readonly kind: "failed"; readonly error: Error; readonly cause: string; readonly line: number };

/** Adds what it reads to `sources`. @throws CommandFailed for an error that no change of data can mend */
function render({ template, target }: RenderedFile, known: SourceCache, sources: Set<Watched>): Outcome {
  const missing: string[] = [];
  let isKnown = true;
  let text = "";
  let failure: Extract<Outcome, { kind: "failed" }> | undefined;
  let line = 1;
  try {
    text = evaluate(template, {
      state: (source) => {
        const watched = known.get(source);
        const { state } = watched;
        sources.add(watched);
        if (state !== undefined && !(state instanceof Error)) return state;
        // After a source that is loading, the template may be in a branch that it will not take.
        if (isKnown && state !== undefined)
          failure = { kind: "failed", error: state, cause: "data cannot be read", line };
        isKnown = false;
        return undefined;
      },
      wait: (what) => void missing.push(what),
      // The first missing key keeps its line.
      onCall: (at) => void (line = missing.length === 0 ? at : line),
    });
  } catch (cause) {
    // Functions get nil in place of missing data, and may reject it.
    if (isKnown && missing.length === 0) {
      if (cause instanceof TemplateError) line = cause.line;
      failure = { kind: "failed", error: failureOf(target.input, cause), cause: "a value is malformed", line };
    }
  }
  if (failure !== undefined && sources.size === 0) throw failure.error;
  if (failure !== undefined) return failure;
  if (!isKnown) return { kind: "loading" };
  if (missing.length > 0) return { kind: "missing", names: missing, cause: "a key is missing", line };
  return { kind: "rendered", bytes: toBytes(text) };
}

function parsed(input: string): Template {
  const text = readText(input);
  try {
    return parseTemplate(text, unsupportedFunctionError);
  } catch (cause) {
    throw failureOf(input, cause);
  }
}

/** @throws the cause if it is no error of the template */
function failureOf(input: string, cause: unknown): CommandFailed {
  if (isStackOverflow(cause)) return new CommandFailed(`${input}: blocks, brackets or values are nested too deeply`);
  if (cause instanceof TemplateError) return new CommandFailed(`${input}, ${cause.message}`);
  throw cause;
}
