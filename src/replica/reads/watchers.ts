import { byteText, type LogIndex } from "../../base/index.ts";
import { asciiLower, type Change, type RegistryChange, type StateScope } from "../../fsm/index.ts";

interface Watcher {
  /** Called with the index of the change. */
  readonly wake: (index: LogIndex) => void;
}

/** First character of a watched name, so that a key never equals a part of the registry. */
const TAGS = { kv: "k", rows: "r", checks: "c", other: "o" } as const;

function nameOf(scope: StateScope): string {
  if ("all" in scope) return TAGS.other + scope.all;
  if ("registry" in scope) {
    const mark = scope.isAnyCase === true ? anyCaseOf(scope.registry) : scope.registry;
    return TAGS[scope.withChecks ? "checks" : "rows"] + mark;
  }
  return TAGS.kv + byteText("key" in scope ? scope.key : scope.prefix);
}

/** The name that all spellings of a mark share. No mark begins with a tilde. */
function anyCaseOf(mark: string): string {
  return `~${asciiLower(mark)}`;
}

/**
 * Wakes reads that wait for a change. A change looks up only its own key and the prefixes of that key, so its cost does
 * not depend on the number of other watchers.
 */
export class Watchers {
  readonly #byKey = new Map<string, Set<Watcher>>();
  readonly #byPrefix = new Map<string, Set<Watcher>>();
  /** Number of watched prefixes by their length. A change looks up only prefixes of these lengths. */
  readonly #prefixLengths = new Map<number, number>();
  #count = 0;

  /** Calls `wake` at each change in the scope, until the returned function is called. */
  add(scope: StateScope, wake: Watcher["wake"]): () => void {
    const isKey = !("prefix" in scope);
    const index = isKey ? this.#byKey : this.#byPrefix;
    const text = nameOf(scope);
    const watcher: Watcher = { wake };
    const others = index.get(text);
    if (others === undefined) {
      index.set(text, new Set([watcher]));
      if (!isKey) this.#prefixLengths.set(text.length, (this.#prefixLengths.get(text.length) ?? 0) + 1);
    } else others.add(watcher);
    this.#count += 1;
    return () => {
      const watchers = index.get(text);
      if (watchers?.delete(watcher) !== true) return;
      this.#count -= 1;
      if (watchers.size > 0) return;
      index.delete(text);
      if (!isKey) this.#forgetPrefixLength(text.length);
    };
  }

  onChange(change: Change): void {
    if (this.#count === 0) return;
    if (change.kind === "reset") return this.#wakeAll(change.index);
    const key = TAGS[change.table] + byteText(change.key);
    wakeEach(this.#byKey.get(key), change.index);
    for (const length of this.#prefixLengths.keys()) {
      if (length <= key.length) wakeEach(this.#byPrefix.get(key.slice(0, length)), change.index);
    }
  }

  onRegistryChange({ index, marks }: RegistryChange): void {
    if (this.#count === 0) return;
    for (const [mark, part] of marks) {
      for (const name of [mark, anyCaseOf(mark)]) {
        if (part === "rows") wakeEach(this.#byKey.get(TAGS.rows + name), index);
        wakeEach(this.#byKey.get(TAGS.checks + name), index);
      }
    }
  }

  onOther(what: "sessions" | "events" | "acl" | "queries", index: LogIndex): void {
    wakeEach(this.#byKey.get(TAGS.other + what), index);
  }

  /** For a restore, which replaces the whole state. */
  #wakeAll(index: LogIndex): void {
    for (const watchers of [...this.#byKey.values(), ...this.#byPrefix.values()]) wakeEach(watchers, index);
  }

  #forgetPrefixLength(length: number): void {
    const left = (this.#prefixLengths.get(length) ?? 0) - 1;
    if (left > 0) this.#prefixLengths.set(length, left);
    else this.#prefixLengths.delete(length);
  }
}

function wakeEach(watchers: ReadonlySet<Watcher> | undefined, index: LogIndex): void {
  if (watchers === undefined) return;
  // A watcher removes itself when it is woken, so go through a copy.
  for (const watcher of Array.from(watchers)) watcher.wake(index);
}
