import type { Client } from "../agent-api/client.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { readText } from "../input.ts";
import { evaluate } from "../template/evaluate.ts";
import { unsupportedFunctionError } from "../template/functions.ts";
import { toBytes } from "../template/go-strings.ts";
import { parseTemplate } from "../template/parse.ts";
import { isStackOverflow } from "../template/signature.ts";
import { TemplateError, type Template } from "../template/syntax.ts";
import { say } from "../terminal/messages.ts";
import { Reloads, type ReloadOptions } from "./reloads.ts";
import { SourceCache, type Debounce, type Watched } from "./source-cache.ts";

/** How long the data may lag behind a change that has made a template fail. */
const LAG_MS = 1500;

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

interface RenderOptions extends ReloadOptions {
  /** Return once all files are rendered. */
  readonly isOnce: boolean;
  /** Whether keys begin with a stale read. */
  readonly isStale: boolean;
  readonly debounce: Debounce | undefined;
}

interface RenderedFile {
  readonly target: Target;
  readonly template: Template;
  /** What the last complete evaluation has read. An evaluation that lacks data may not reach all of it. */
  sources: ReadonlySet<Watched>;
  /** The pauses before each further reading of its data, until a failure is final. */
  rereadPausesMs: number[];
}

/** Keeps the files up to date. Returns the exit code of a failed command. @throws CommandFailed */
export async function renderFiles(client: Client, targets: readonly Target[], options: RenderOptions): Promise<number> {
  const files = targets.map((target): RenderedFile => ({
    target,
    template: parsed(target.input),
    sources: new Set(),
    rereadPausesMs: [0],
  }));
  const reloads = new Reloads(
    targets.flatMap(({ command }) => command ?? []),
    options,
  );
  return Promise.race([reloads.failure, keepRendered(files, new SourceCache(client, options), reloads, options)]);
}

async function keepRendered(
  files: readonly RenderedFile[],
  known: SourceCache,
  reloads: Reloads,
  { isOnce, debounce }: RenderOptions,
): Promise<number> {
  let reported: ReadonlySet<string> = new Set();
  for (;;) {
    const unresolved: (readonly string[])[] = [];
    const used = new Set<Watched>();
    for (const file of files) {
      const { rendered, sources, isLoading } = renderOrReread(file, known);
      if (!isLoading) file.sources = sources;
      for (const source of sources.union(file.sources)) used.add(source);
      if (rendered instanceof Uint8Array) reloads.write(file.target.output, rendered, file.target.command);
      else unresolved.push(rendered);
    }
    known.keepOnly(used);
    const missing = new Set(unresolved.flat());
    for (const what of missing) if (!reported.has(what)) say.info(`There is no ${what}: waiting for it`);
    reported = missing;
    reloads.start();
    if (isOnce && unresolved.length === 0) return reloads.finish();
    await known.nextBatch(debounce);
  }
}

interface Evaluation {
  /** The file's content, or the names of its missing dependencies. The list is empty while some are loading. */
  readonly rendered: Uint8Array | readonly string[];
  readonly sources: ReadonlySet<Watched>;
  readonly isLoading: boolean;
}

/**
 * Each source learns of a change on its own. So a template may fail only because it has followed outdated data, such as
 * a list with a datacenter that was just unlinked. A failure is final if it recurs with data that was read after it.
 * @throws CommandFailed
 */
function renderOrReread(file: RenderedFile, known: SourceCache): Evaluation {
  const sources = new Set<Watched>();
  try {
    const evaluation = render(file, known, sources);
    if (!evaluation.isLoading) file.rereadPausesMs = [0, LAG_MS];
    return evaluation;
  } catch (cause) {
    const pauseMs = file.rereadPausesMs.shift();
    const hasUsedData = sources.values().some(({ state }) => state !== undefined && !(state instanceof Error));
    if (pauseMs === undefined || !hasUsedData) throw cause;
    known.reread(sources, pauseMs);
    return { rendered: [], sources, isLoading: true };
  }
}

/** Adds what it reads to `sources`. @throws CommandFailed for an error of the template, or of a source that it needs */
function render({ template, target }: RenderedFile, known: SourceCache, sources: Set<Watched>): Evaluation {
  const missing: string[] = [];
  let isKnown = true;
  let text = "";
  let failure: Error | undefined;
  try {
    text = evaluate(template, {
      state: (source) => {
        const watched = known.get(source);
        const { state } = watched;
        sources.add(watched);
        if (state !== undefined && !(state instanceof Error)) return state;
        // After a source that is loading, the template may be in a branch that it will not take.
        if (isKnown) failure = state;
        isKnown = false;
        return undefined;
      },
      wait: (what) => void missing.push(what),
    });
  } catch (cause) {
    // Functions get nil in place of missing data, and may reject it.
    if (isKnown && missing.length === 0) throw failureOf(target.input, cause);
  }
  if (failure !== undefined) throw failure;
  if (!isKnown) return { rendered: [], sources, isLoading: true };
  return { rendered: missing.length > 0 ? missing : toBytes(text), sources, isLoading: false };
}

function parsed(input: string): Template {
  const text = readText(input);
  try {
    return parseTemplate(text, unsupportedFunctionError);
  } catch (cause) {
    throw failureOf(input, cause);
  }
}

function failureOf(input: string, cause: unknown): unknown {
  if (isStackOverflow(cause)) return new CommandFailed(`${input}: blocks, brackets or values are nested too deeply`);
  return cause instanceof TemplateError ? new CommandFailed(`${input}, ${cause.message}`) : cause;
}
