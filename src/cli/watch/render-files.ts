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
import { Reloads, unmark } from "./reloads.ts";
import { hasContent, replace } from "./replace-file.ts";
import type { RunCommand } from "./run-on-change.ts";
import { SourceCache, type Debounce } from "./source-cache.ts";

/** Related changes arrive in quick succession, and are rendered together. */
const DEFAULT_DEBOUNCE: Debounce = { minMs: 100, maxMs: 100 };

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

interface RenderOptions {
  /** Return once all files are rendered. */
  readonly isOnce: boolean;
  readonly debounce: Debounce | undefined;
  readonly run: RunCommand;
}

/** Keeps the files up to date. Returns the exit code of a failed command. @throws CommandFailed */
export async function renderFiles(client: Client, targets: readonly Target[], options: RenderOptions): Promise<number> {
  const { isOnce, debounce = DEFAULT_DEBOUNCE, run } = options;
  const templates = targets.map((target) => ({ target, template: parsed(target.input) }));
  const known = new SourceCache(client);
  const reloads = new Reloads(run);
  let reported: ReadonlySet<string> = new Set();
  for (;;) {
    const unresolved: (readonly string[])[] = [];
    for (const { target, template } of templates) {
      const rendered = render(template, target.input, known);
      if (rendered instanceof Uint8Array) writeOutput(target, rendered, reloads);
      else unresolved.push(rendered);
    }
    const missing = new Set(unresolved.flat());
    for (const what of missing) if (!reported.has(what)) say.info(`There is no ${what}: waiting for it`);
    reported = missing;
    const code = await reloads.run();
    if (isOnce && unresolved.length === 0) return code;
    // A template's dependencies are discovered step by step. That is not a change, so --wait does not apply.
    const isKnown = unresolved.every((names) => names.length > 0);
    await known.changed(isKnown ? debounce : DEFAULT_DEBOUNCE, reloads.pauseMs);
  }
}

/** Writes the file if it is new, and leaves its command to `reloads`. @throws CommandFailed */
function writeOutput({ output, command }: Target, bytes: Uint8Array, reloads: Reloads): void {
  const isNew = !hasContent(output, bytes);
  if (command === undefined) unmark(output);
  else if (isNew || reloads.isUnfinished(output)) reloads.schedule(output, command);
  if (isNew) replace(output, bytes);
}

/** The rendered file, or the names of its missing dependencies. An empty list means that some are still loading. */
function render(template: Template, input: string, known: SourceCache): Uint8Array | readonly string[] {
  const missing: string[] = [];
  let isKnown = true;
  let text = "";
  try {
    text = evaluate(template, {
      state: (source) => {
        const state = known.get(source);
        if (state === undefined) isKnown = false;
        return state;
      },
      wait: (what) => void missing.push(what),
    });
  } catch (cause) {
    // Functions get nil in place of missing data, and may reject it.
    if (isKnown && missing.length === 0) throw failureOf(input, cause);
  }
  if (!isKnown) return [];
  return missing.length > 0 ? missing : toBytes(text);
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
