import type { Client } from "../agent-api/client.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { readText } from "../input.ts";
import { isTooDeep } from "../template/calls.ts";
import { evaluate } from "../template/evaluate.ts";
import { refusalOf } from "../template/functions.ts";
import { parseTemplate } from "../template/parse.ts";
import { TemplateError, type Template } from "../template/syntax.ts";
import { toBytes } from "../template/text.ts";
import { say } from "../terminal/messages.ts";
import { Reloads, unmark } from "./reloads.ts";
import { hasContent, replace } from "./replace-file.ts";
import type { RunCommand } from "./run-on-change.ts";
import { SourceCache, type Debounce } from "./source-cache.ts";

/** Changes that belong together come one after the other: a file is made once for all of them. */
const CALM: Debounce = { leastMs: 100, mostMs: 100 };

/** A file that is made from a template. */
export interface Target {
  readonly input: string;
  readonly output: string;
  /** For a shell, when the file has changed. */
  readonly command: string | undefined;
}

/** @throws UsageError */
export function targetOf(written: string): Target {
  const [input = "", output = "", ...command] = written.split(":");
  if (input === "" || output === "")
    throw new UsageError(`--template must be IN:OUT or IN:OUT:COMMAND: it is "${written}"`);
  return { input, output, command: command.length === 0 ? undefined : command.join(":") };
}

interface How {
  /** Ends when all files are made. */
  readonly isOnce: boolean;
  readonly calm: Debounce | undefined;
  readonly run: RunCommand;
}

/** Keeps the files as the cluster is. Gives the exit code of a command that failed. @throws CommandFailed */
export async function renderFiles(client: Client, targets: readonly Target[], how: How): Promise<number> {
  const { isOnce, calm = CALM, run } = how;
  const templates = targets.map((target) => ({ target, template: parsed(target.input) }));
  const known = new SourceCache(client);
  const reloads = new Reloads(run);
  let said: ReadonlySet<string> = new Set();
  for (;;) {
    const lacks: (readonly string[])[] = [];
    for (const { target, template } of templates) {
      const rendered = render(template, target.input, known);
      if (rendered instanceof Uint8Array) deliver(target, rendered, reloads);
      else lacks.push(rendered);
    }
    const missing = new Set(lacks.flat());
    for (const what of missing) if (!said.has(what)) say.info(`There is no ${what}: waiting for it`);
    said = missing;
    const code = await reloads.run();
    if (isOnce && lacks.length === 0) return code;
    // What a template asks for becomes known bit by bit. That is no change of the cluster.
    const isKnown = lacks.every((names) => names.length > 0);
    await known.changed(isKnown ? calm : CALM, reloads.pauseMs);
  }
}

/** Writes the file if it is new, and leaves its command to `reloads`. @throws CommandFailed */
function deliver({ output, command }: Target, bytes: Uint8Array, reloads: Reloads): void {
  const isNew = !hasContent(output, bytes);
  if (command === undefined) unmark(output);
  else if (isNew || reloads.isLeft(output)) reloads.owe(output, command);
  if (isNew) replace(output, bytes);
}

/** The file, or the names of what it needs and is missing. Without names, something is not known yet. */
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
    // Functions get nothing in the place of data that are not there, and may refuse that.
    if (isKnown && missing.length === 0) throw failureOf(input, cause);
  }
  if (!isKnown) return [];
  return missing.length > 0 ? missing : toBytes(text);
}

function parsed(input: string): Template {
  const text = readText(input);
  try {
    return parseTemplate(text, refusalOf);
  } catch (cause) {
    throw failureOf(input, cause);
  }
}

function failureOf(input: string, cause: unknown): unknown {
  if (isTooDeep(cause)) return new CommandFailed(`${input}: blocks, brackets or values are nested too deeply`);
  return cause instanceof TemplateError ? new CommandFailed(`${input}, ${cause.message}`) : cause;
}
