import { formatIndexRuns, indexRunsOf, isInRuns, keyText, prefixBytes } from "../../base/index.ts";
import { startIndex, undoRange, type RevertRange, type Run, type Sender } from "../../bulk/index.ts";
import type { Client } from "../agent-api/client.ts";
import { toFields, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { commandText, type Scope } from "./command-text.ts";

/** With keys in more top-level prefixes than this, one command covers all of them. */
const SCOPES_MAX = 8;

/** Linux allows 128 KiB in one argument. */
const RUNS_PER_FLAG = 4000;

export const NO_UNDO = "This cannot be undone: the server retains no history";

/** Collects the writes of a command, and gives the command that undoes them. */
export class Undo {
  /** By the first segment of their keys, unless the caller says otherwise; undefined: all in one. */
  readonly #scopes = new Map<string | undefined, Scope>();
  readonly #run: Run;
  /** The index before the first write. */
  #start: number | undefined;
  /** For a move, whose source is named first: its copies must stay unless every key of the source is back. */
  stopsAtSkipped = false;

  constructor(run: Run) {
    this.#run = run;
  }

  /** Names keys that may be written. Scopes stay narrow, so that the undo needs few permissions and hits little else. */
  covers(scope: Scope, mergedBy = nameOf(scope).split("/", 1)[0]): void {
    const group = this.#scopes.has(undefined) ? undefined : mergedBy;
    this.#scopes.set(group, merged(this.#scopes.get(group) ?? scope, scope));
    if (this.#scopes.size <= SCOPES_MAX) return;
    const all = [...this.#scopes.values()].reduce((one, other) => merged(one, other));
    this.#scopes.clear();
    this.#scopes.set(undefined, all);
  }

  /** To be called before the first write, and after `covers`. @throws CommandFailed, BulkError */
  async readStart(sender: Sender): Promise<void> {
    const [scope] = this.#scopes.values();
    if (scope !== undefined) this.#start = await startIndex(sender, scope);
  }

  /** Asks the server why the undo cannot work. Undefined: no reason is known. */
  async obstacle(client: Client): Promise<string | undefined> {
    const runs = indexRunsOf(this.#run.indexes);
    if (runs.length === 0) return this.#run.hasUnknown && !(await hasHistory(client)) ? NO_UNDO : undefined;
    const [to, until] = [(runs[0]?.[0] ?? 1) - 1, runs.at(-1)?.[1]];
    const isOwn = (index: number): boolean => isInRuns(runs, index);
    // An undo still reverts its other scopes if one is excluded.
    for (const scope of this.#scopes.values()) {
      const query = new URLSearchParams({
        counts: "true",
        since: "1s",
        until: String(until),
        prefix: nameOf(scope),
      });
      const response = await client.attempt("GET", `/changes?${query.toString()}`).catch(() => undefined);
      if (response?.status === 410) return NO_UNDO;
      if (response?.status !== 200) return undefined;
      const { known_since: knownSince, oversized, excluded } = toFields(toRecord(response.bytes)["losses"]);
      if (Array.isArray(oversized) && oversized.map(Number).some(isOwn))
        return "This cannot be undone: the old values were too large for the history, and were dropped";
      if (Number(knownSince) > to) return "This cannot be undone: the history lacks these changes";
      if (excluded !== true) return undefined;
    }
    return "This cannot be undone: history.exclude covers the keys";
  }

  /** Takes back the writes whose outcome is known. Undefined: there are none. */
  command(args: ParsedArgs): string | undefined {
    const range = undoRange(this.#run.indexes);
    return range && this.#reverts(args, flagsOf(range)).join(" && ");
  }

  /** Takes back all writes since the start, also those of other clients. Undefined: the start is not known. */
  fallback(args: ParsedArgs): string | undefined {
    if (this.#start === undefined) return undefined;
    // The revert of a key that was never created fails, which must not stop the others.
    return this.#reverts(args, ["--to", String(this.#start)]).join(this.stopsAtSkipped ? " && " : "; ");
  }

  /** One command for each scope. */
  #reverts(args: ParsedArgs, flags: readonly string[]): readonly string[] {
    const scopes = [...this.#scopes.values()].map(printableScope);
    const isCovered = (scope: Scope): boolean =>
      scopes.some((other) => other !== scope && "prefix" in other && isWithin(scope, other.prefix));
    const distinct = new Map(scopes.filter((scope) => !isCovered(scope)).map((one) => [JSON.stringify(one), one]));
    return [...distinct.values()].map((scope, at) => {
      const strict = this.stopsAtSkipped && at < distinct.size - 1 ? ["--strict"] : [];
      return commandText(args, "revert", scope, [...flags, ...strict]);
    });
  }
}

export async function hasHistory(client: Client): Promise<boolean> {
  const response = await client.attempt("GET", "/changes?counts=true&since=1s").catch(() => undefined);
  return response?.status !== 410;
}

function flagsOf({ to, until, only = [] }: RevertRange): readonly string[] {
  const flags = ["--to", String(to), "--keep-since", String(until)];
  for (let at = 0; at < only.length; at += RUNS_PER_FLAG)
    flags.push("--only", formatIndexRuns(only.slice(at, at + RUNS_PER_FLAG)));
  return flags;
}

function nameOf(scope: Scope): string {
  return "key" in scope ? scope.key : scope.prefix;
}

function isWithin(scope: Scope, prefix: string): boolean {
  return nameOf(scope).startsWith(prefix) && ("key" in scope || scope.prefix !== prefix);
}

function merged(one: Scope, other: Scope): Scope {
  const [a, b] = [nameOf(one), nameOf(other)];
  if (a === b && "key" in one) return other;
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  // Half of a surrogate pair is not valid text.
  return { prefix: keyText(prefixBytes(a.slice(0, length).replace(/\p{Surrogate}$/u, ""))) };
}

/** No quoting of control characters works in every shell and on one line. The indexes keep the wider prefix exact. */
function printableScope(scope: Scope): Scope {
  const at = nameOf(scope).search(/\p{Cc}/u);
  return at === -1 ? scope : { prefix: nameOf(scope).slice(0, at) };
}
