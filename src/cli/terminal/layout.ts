import type { ParsedArgs } from "../command.ts";
import { isSshCommand } from "./caller.ts";
import { stdout, type OutputChannel } from "./standard-output.ts";

/** A command that refreshes its screen must not collect phrases without end. */
const PHRASES_MAX = 1000;

let call: ParsedArgs | undefined;
let mayBeParsed: boolean | undefined;
const phrases = new Set<string>();

/** Makes the output follow the flags of this command line. Its arguments, such as keys, are never wrapped. */
export function layOutFor(args: ParsedArgs): void {
  call = args;
  phrases.clear();
  for (const word of [...args.positionals, ...[...args.flags.values()].flat()]) keepWhole(word);
}

/** No program parses a screen that is redrawn in place, so it always fits the terminal. */
export function layOutForScreen(): void {
  mayBeParsed = false;
}

/** The width that text must fit. Undefined: the output may be for a program, or the terminal does not know its width. */
export function widthOf(channel: OutputChannel = stdout): number | undefined {
  const columns = call?.has("json") === true ? undefined : channel.columns;
  return columns === undefined || (mayBeParsed ??= isSshCommand()) ? undefined : columns;
}

export function isWide(): boolean {
  return call?.has("wide") === true;
}

/** Returns a key, a value or a command unchanged, and keeps `wrap` from breaking it at its spaces. */
export function keepWhole(phrase: string): string {
  if (!phrase.trim().includes(" ")) return phrase;
  if (phrases.size >= PHRASES_MAX) phrases.clear();
  phrases.add(phrase);
  return phrase;
}

export function wholePhrases(): ReadonlySet<string> {
  return phrases;
}
