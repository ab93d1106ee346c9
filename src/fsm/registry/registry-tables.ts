import { ByteReader, fromUtf8, utf8, type LogIndex, type Steps } from "../../base/index.ts";
import type { Moment } from "../moment.ts";
import { isKnownStatus } from "../services/active-check.ts";
import type { CopiedRows } from "../state/copied-row.ts";
import type { RowFollower } from "../state/row-follower.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import { checkKey, isMaintenance, type CheckRow } from "./check-row.ts";
import { asciiLower } from "./fields.ts";
import { instanceKey, type InstanceRow } from "./instance-row.ts";
import { markFormat } from "./mark-row.ts";
import { Marks, nodeMark, serviceMark, type ChangedPart } from "./marks.ts";
import { nodeKey, type NodeRow } from "./node-row.ts";
import { Attempts, PlacedRows, type RowMoment, type Unstamped } from "./placed-rows.ts";
import { Places, under } from "./places.ts";
import { EntryChanges, type RegistryChange } from "./registry-change.ts";

/**
 * Nodes, instances and checks, with the look-ups and the indexes of scopes that follow from them. All changes go
 * through `put…` and `drop…`, so that no look-up can be forgotten. Putting the same row again changes nothing, and the
 * row keeps its index.
 */
export class RegistryTables {
  /** See `KonsulFsmOptions`. */
  onlyNode: string | undefined;
  readonly marks: Marks;
  readonly nodes: StateTable<NodeRow>;
  readonly instances: StateTable<InstanceRow>;
  readonly checks: StateTable<CheckRow>;
  #places: Places;
  readonly #changes = new EntryChanges();
  readonly #attempts = new Attempts();
  readonly #node: PlacedRows<NodeRow>;
  readonly #instance: PlacedRows<InstanceRow>;
  readonly #check: PlacedRows<CheckRow>;
  #follower: RowFollower | undefined;

  constructor(tables: TableSet) {
    this.marks = new Marks(tables);
    this.nodes = tables.open("nodes", this.#changes.onNode);
    this.instances = tables.open("instances", this.#changes.onInstance);
    this.checks = tables.open("checks", this.#changes.onCheck);
    this.#places = new Places(tables.lookup);
    this.#node = new PlacedRows(this.nodes, this.#attempts, {
      add: (row) => this.places.addNode(row),
      remove: (row) => this.places.removeNode(row),
    });
    this.#instance = new PlacedRows(this.instances, this.#attempts, {
      add: (row) => this.places.addInstance(row),
      remove: (row) => this.places.removeInstance(row),
    });
    this.#check = new PlacedRows(this.checks, this.#attempts, {
      add: (row) => this.places.addCheck(row),
      remove: (row) => this.places.removeCheck(row),
    });
  }

  /** Look-ups by node, address and status. */
  get places(): Places {
    return this.#places;
  }

  follow(follower: RowFollower): void {
    this.#follower = follower;
  }

  node(name: string): NodeRow | undefined {
    return this.nodes.get(nodeKey(name));
  }

  /** By the instance's id on its node. */
  instanceOn(node: string, id: string): InstanceRow | undefined {
    const key = this.places.instanceOn(node, id);
    return key === undefined ? undefined : this.instances.get(key);
  }

  checkOn(node: string, id: string): CheckRow | undefined {
    const key = this.places.checkOn(node, id);
    return key === undefined ? undefined : this.checks.get(key);
  }

  /** Sorted by id. */
  instancesOn(node: string): readonly InstanceRow[] {
    return this.places.instancesOn(node).flatMap((key) => this.instances.get(key) ?? []);
  }

  /** Checks of the node and of its instances, sorted by id. */
  checksOn(node: string): readonly CheckRow[] {
    return this.places.checksOn(node).flatMap((key) => this.checks.get(key) ?? []);
  }

  /** Checks of the node alone, sorted by id. */
  checksOfNode(node: string): readonly CheckRow[] {
    return rowsUnder(this.checks, `\0${asciiLower(node)}\0`);
  }

  /** Sorted by id. */
  checksOf({ service, instance }: Pick<InstanceRow, "service" | "instance">): readonly CheckRow[] {
    return rowsUnder(this.checks, `${service}\0${instance}\0`);
  }

  /** Sorted by the id in the service. */
  instancesOf(service: string): readonly InstanceRow[] {
    return rowsUnder(this.instances, `${service}\0`);
  }

  /** Takes all changes of `work` back where it answers false. No row may have changed earlier in the same entry. */
  attempt(work: () => boolean): boolean {
    if (this.#attempts.run(work)) return true;
    this.#follower?.takeBack();
    this.#changes.forgetRows();
    this.marks.forgetTouched();
    return false;
  }

  /** Answers whether anything changed. */
  putNode(row: Unstamped<NodeRow>, moment: RowMoment): boolean {
    const change = this.#node.put(nodeKey(row.name), moment, (stamps) => ({ ...row, ...stamps }));
    if (change === undefined) return false;
    this.#touchNode(row.name, "rows");
    return true;
  }

  /** The changed row; undefined: it was there already. */
  putInstance(row: Unstamped<InstanceRow>, moment: RowMoment): InstanceRow | undefined {
    const change = this.#instance.put(instanceKey(row), moment, (stamps) => ({ ...row, ...stamps }));
    if (change === undefined) return undefined;
    const { before } = change;
    if (before !== undefined) this.marks.touchInstance(before.service, before.node, "rows");
    this.marks.touchInstance(row.service, row.node, "rows");
    return change.row;
  }

  /**
   * Notes since when the checks of an instance are critical. No reader wakes for that. A check that no server can
   * run does not count, and none does in maintenance.
   */
  noteCritical(instance: Pick<InstanceRow, "service" | "instance">, time: number): void {
    const row = this.instances.get(instanceKey(instance));
    if (row === undefined) return;
    const checks = this.checksOf(row);
    const isCritical =
      !checks.some(isMaintenance) &&
      checks.some(({ status, output }) => status === "critical" && isKnownStatus(output));
    if (isCritical === (row.criticalSince !== undefined)) return;
    const { criticalSince: _ended, ...rest } = row;
    const changed = isCritical ? { ...rest, criticalSince: time } : rest;
    this.#instance.write(instanceKey(row), { before: row, row: changed });
  }

  /** Raises the index of an instance that lost a check: the row that could show the change is gone. */
  stamp(row: InstanceRow, { index }: Moment): void {
    this.#instance.write(instanceKey(row), { before: row, row: { ...row, modifyIndex: index } });
    this.marks.touchInstance(row.service, row.node, "rows");
  }

  putCheck(row: Unstamped<CheckRow>, moment: RowMoment): boolean {
    const change = this.#check.put(checkKey(row), moment, (stamps) => ({ ...row, ...stamps }));
    if (change === undefined) return false;
    this.#touchCheck(row);
    return true;
  }

  dropNode(row: NodeRow): void {
    this.#touchNode(row.name, "rows");
    this.#node.write(nodeKey(row.name), { before: row, row: undefined });
  }

  /** Removes the instance and its checks. */
  dropInstance(row: InstanceRow): void {
    for (const check of this.checksOf(row)) this.dropCheck(check);
    this.#instance.write(instanceKey(row), { before: row, row: undefined });
    this.marks.touchInstance(row.service, row.node, "rows");
  }

  dropCheck(row: CheckRow): void {
    this.#check.write(checkKey(row), { before: row, row: undefined });
    this.#touchCheck(row);
  }

  /** Notes a sign of life of the check's owner. */
  renew(row: CheckRow): void {
    if (row.definition.kind === "ttl") this.#changes.onRenewal(checkKey(row));
  }

  /**
   * To be called at the end of each entry, before a read can see it. Undefined: the entry did not touch the registry.
   */
  finish(index: LogIndex): RegistryChange | undefined {
    if (this.#changes.isEmpty && !this.marks.isTouched) return undefined;
    return this.#changes.take(index, this.marks.finish(index, this.#isThere.bind(this)));
  }

  /** Takes over rows of another server's state, with the marks of its scopes. `isWhole`: there are no others. */
  takeRows({ index, rows, isWhole }: CopiedRows): RegistryChange {
    if (isWhole) {
      this.clear();
      this.#changes.reset();
    }
    for (const kind of [this.#node, this.#instance, this.#check]) kind.take(rows);
    const marks = new Map<string, ChangedPart>();
    for (const { section, key, row } of rows) {
      if (section !== this.marks.table.number) continue;
      const name = fromUtf8(key);
      marks.set(name, this.marks.take(name, row && markFormat.read(new ByteReader(row))));
    }
    return this.#changes.take(index, marks);
  }

  /** To be called when the rows are exchanged with those of the live tables. Afterwards everything counts as changed. */
  exchangeLookups(other: RegistryTables): void {
    this.marks.exchangeLookups(other.marks);
    this.#places.takeLimitsOf(other.#places);
    [this.#places, other.#places] = [other.#places, this.#places];
    for (const tables of [this, other]) tables.#changes.reset();
  }

  clear(): void {
    for (const table of [this.nodes, this.instances, this.checks, this.marks.table]) table.clear();
    this.marks.rebuild();
    this.places.clear();
    this.#changes.forgetRows();
  }

  /** To be called after empty tables were filled by `put…`. Everything counts as changed at this index. */
  *countAllAsChanged(index: LogIndex): Steps {
    this.#changes.reset();
    yield* this.marks.reset(index, this.marks.touched);
  }

  /**
   * To be called after all rows were replaced. `index`: the marks were not replaced, so everything counts as changed at
   * it.
   */
  *rebuild(index?: LogIndex): Steps {
    this.places.clear();
    this.#changes.reset();
    const names = new Set<string>();
    for (const [, row] of this.nodes.range({})) {
      this.places.addNode(row);
      names.add(nodeMark(row.name));
      yield;
    }
    for (const [, row] of this.instances.range({})) {
      this.places.addInstance(row);
      names.add(serviceMark(row.service));
      yield;
    }
    for (const [, row] of this.checks.range({})) {
      this.places.addCheck(row);
      yield;
    }
    if (index === undefined) this.marks.rebuild();
    else yield* this.marks.reset(index, names);
  }

  #touchNode(name: string, part: ChangedPart): void {
    this.marks.touchNode(name, this.places.servicesOn(name), part);
  }

  #touchCheck({ node, service }: Unstamped<CheckRow>): void {
    if (service === "") this.#touchNode(node, "checks");
    else this.marks.touchInstance(service, node, "checks");
  }

  /** Whether a service or node with this mark still exists. Otherwise the mark is removed. */
  #isThere(mark: string): boolean {
    const at = mark.indexOf("/");
    const [kind, name] = [mark.slice(0, at), mark.slice(at + 1)];
    if (kind === "node") return this.nodes.has(nodeKey(name));
    return this.instances.keys(under(utf8(`${name}\0`))).next().done !== true;
  }
}

function rowsUnder<Row>(table: StateTable<Row>, prefix: string): readonly Row[] {
  return Array.from(table.range(under(utf8(prefix))), ([, row]) => row);
}
