import { fromUtf8, utf8, type LogIndex, type Steps } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import { asciiLower } from "./fields.ts";
import type { MarkRow } from "./mark-row.ts";

/**
 * The part of the registry that a read covers. It has its own index, and only changes in this part wake a waiting read.
 */
export interface RegistryScope {
  readonly registry: string;
  /** Results and definitions of checks count, too. */
  readonly withChecks: boolean;
  /** The scope of a service covers its name in every letter case. */
  readonly isAnyCase?: boolean;
}

/** A name of a node or service cannot equal these marks, because its own mark begins with a word and a slash. */
const ALL = "all";
const NODES = "nodes";
/** The last removal of any service or node, because the removed row's own mark is removed, too. */
export const GONE = "gone";

/** Scopes of reads. Deletions count in each of them. */
export const registryScope = {
  /** All instances, without their checks. */
  services: { registry: ALL, withChecks: false },
  /** All instances and all checks. */
  everything: { registry: ALL, withChecks: true },
  /** All nodes, without their services and checks. */
  nodes: { registry: NODES, withChecks: false },
  /** The instances of a service, and their nodes. */
  service: (name: string): RegistryScope => ({ registry: serviceMark(name), withChecks: false }),
  /** The same, with the checks of both. */
  serviceHealth: (name: string): RegistryScope => ({ registry: serviceMark(name), withChecks: true }),
  /** A node and the instances on it. */
  node: (name: string): RegistryScope => ({ registry: nodeMark(name), withChecks: false }),
  /** The same, with the checks of both. */
  nodeHealth: (name: string): RegistryScope => ({ registry: nodeMark(name), withChecks: true }),
} as const;

export type ChangedPart = "rows" | "checks";

export function serviceMark(name: string): string {
  return `service/${name}`;
}

export function nodeMark(name: string): string {
  return `node/${asciiLower(name)}`;
}

/**
 * The index of each scope. It is in snapshots, so that all servers answer with the same, and nothing that was deleted
 * is missed.
 */
export class Marks {
  readonly table: StateTable<MarkRow>;
  readonly #touched = new Map<string, ChangedPart>();
  /** Services with capital letters, by their names in small letters. Derived from the table. */
  #capitals = new Map<string, Set<string>>();

  /** The marks, in small letters, of services that have lost one of several spellings. Only this process knows them. */
  readonly #reduced = new Set<string>();

  constructor(tables: TableSet) {
    this.table = tables.get("registryMarks");
  }

  get isTouched(): boolean {
    return this.#touched.size > 0;
  }

  /** Marks of all scopes that this entry touched. */
  get touched(): readonly string[] {
    return [...this.#touched.keys()];
  }

  /** Never 0. Undefined: nothing in the scope is there, or has gone since the last restore. */
  indexOf({ registry, withChecks, isAnyCase }: RegistryScope): LogIndex | undefined {
    if (isAnyCase === true) return this.#indexOfAnyCase(asciiLower(registry), withChecks);
    const row = this.table.get(utf8(registry)) ?? this.table.get(utf8(GONE));
    if (row === undefined) return undefined;
    return withChecks ? Math.max(row.rows, row.checks) : row.rows;
  }

  #indexOfAnyCase(folded: string, withChecks: boolean): LogIndex | undefined {
    const marks = this.#marksLike(folded);
    const hasRemoval = marks.length === 0 || this.#reduced.has(folded);
    const indexes = (hasRemoval ? [...marks, GONE] : marks).map((registry) => this.indexOf({ registry, withChecks }));
    return indexes.reduce((highest, index) => Math.max(highest ?? 0, index ?? 0));
  }

  touchInstance(service: string, node: string, part: ChangedPart): void {
    for (const name of [ALL, serviceMark(service), nodeMark(node)]) this.#touch(name, part);
  }

  /** `services`: the services with instances on the node. */
  touchNode(node: string, services: Iterable<string>, part: ChangedPart): void {
    this.#touch(part === "rows" ? NODES : ALL, part);
    this.#touch(nodeMark(node), part);
    for (const service of services) this.#touch(serviceMark(service), part);
  }

  /** Forgets what this entry touched, as its changes were taken back. */
  forgetTouched(): void {
    this.#touched.clear();
  }

  /** A change of rows outweighs one of checks. */
  #touch(name: string, part: ChangedPart): void {
    if (part === "rows" || !this.#touched.has(name)) this.#touched.set(name, part);
  }

  /**
   * Ends an entry, and returns the parts that changed in it. `isThere` says whether a service or node with this mark
   * still exists.
   */
  finish(index: LogIndex, isThere: (name: string) => boolean): ReadonlyMap<string, ChangedPart> {
    const touched = new Map(this.#touched);
    this.#touched.clear();
    for (const [name, part] of touched) {
      const key = utf8(name);
      if (name === ALL || name === NODES || isThere(name)) {
        const { rows = index, checks = index } = this.table.get(key) ?? {};
        this.table.set(key, part === "rows" ? { rows: index, checks } : { rows, checks: index });
        this.#noteName(name);
      } else {
        this.table.delete(key);
        this.#forgetName(name);
        this.table.set(utf8(GONE), { rows: index, checks: index });
      }
    }
    return touched;
  }

  /** Takes over the mark of another server's state; undefined: it is gone. Answers which part changed. */
  take(name: string, row: MarkRow | undefined): ChangedPart {
    const key = utf8(name);
    const before = this.table.get(key);
    if (row === undefined) {
      this.table.delete(key);
      this.#forgetName(name);
    } else {
      this.table.set(key, row);
      this.#noteName(name);
    }
    return before !== undefined && before.rows === row?.rows ? "checks" : "rows";
  }

  /** `names`: marks of all services and nodes that are there. Everything counts as changed at this index. */
  *reset(index: LogIndex, names: Iterable<string>): Steps {
    const all = new Set([ALL, NODES, GONE, ...names]);
    this.table.clear();
    this.rebuild();
    const row = { rows: index, checks: index };
    for (const name of all) {
      this.table.set(utf8(name), row);
      this.#noteName(name);
      yield;
    }
  }

  /** Swaps all rows with the other marks. */
  exchangeLookups(other: Marks): void {
    [this.#capitals, other.#capitals] = [other.#capitals, this.#capitals];
    for (const marks of [this, other]) marks.#touched.clear();
  }

  /** To be called after the whole table was replaced. */
  rebuild(): void {
    this.#touched.clear();
    this.#capitals.clear();
    for (const name of this.serviceNames()) this.#noteName(serviceMark(name));
  }

  /** Services whose names are equal to this one without regard to case. */
  serviceNamesLike(name: string): readonly string[] {
    const marks = this.#marksLike(serviceMark(asciiLower(name)));
    return marks.map((mark) => mark.slice(serviceMark("").length)).toSorted();
  }

  #marksLike(folded: string): readonly string[] {
    return [...(this.table.has(utf8(folded)) ? [folded] : []), ...(this.#capitals.get(folded) ?? [])];
  }

  #noteName(mark: string): void {
    if (!mark.startsWith(serviceMark(""))) return;
    const folded = asciiLower(mark);
    if (folded === mark) return;
    const same = this.#capitals.get(folded) ?? new Set();
    this.#capitals.set(folded, same.add(mark));
  }

  #forgetName(mark: string): void {
    const folded = asciiLower(mark);
    const same = this.#capitals.get(folded);
    if (same?.delete(mark) === true && same.size === 0) this.#capitals.delete(folded);
    if (this.#marksLike(folded).length > 0) this.#reduced.add(folded);
    else this.#reduced.delete(folded);
  }

  /** Names of services, in the order of their bytes. */
  *serviceNames(): IterableIterator<string> {
    const start = serviceMark("");
    for (const key of this.table.keys({ from: utf8(start), to: utf8("service0") }))
      yield fromUtf8(key).slice(start.length);
  }
}
