import { assert, type LogIndex, type Steps } from "../../base/index.ts";
import {
  isLookedAfter,
  isMaintenance,
  SERF_HEALTH,
  type PlacedInstance,
  type RegistryMoment,
} from "../../fsm/index.ts";
import type { HealthChange, History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import { firstLine, worse, type Condition } from "../insight/condition.ts";
import { levelOf, type ServiceLevel } from "../insight/service-state.ts";
import { StateTimeline } from "./state-timeline.ts";

/** The page size. Other requests are served between pages. */
const STEP = 1000;

/** The checks that are not passing, by ID. */
type Failing = Map<string, Condition>;

interface PastNode {
  readonly name: string;
  readonly failing: Failing;
  readonly instances: Set<PastInstance>;
}

interface PastInstance {
  readonly instance: string;
  readonly service: PastService;
  readonly node: PastNode;
  readonly failing: Failing;
  /** It stays usable while its server is unreachable. */
  readonly isLookedAfter: boolean;
  readonly line: StateTimeline<Condition>;
  isThere: boolean;
  /** Undefined: it was not registered. */
  condition: Condition | undefined;
}

/** An instance was registered (without `from`), deregistered (without `to`), or changed its condition. */
export interface InstanceEvent {
  readonly index: LogIndex;
  /** The position within its log entry, from 0. */
  readonly sub: number;
  /** Ms since 1970. */
  readonly time: number;
  readonly instance: string;
  readonly from: Condition | undefined;
  readonly to: Condition | undefined;
  readonly text: string;
}

export interface PastService {
  readonly name: string;
  readonly instances: Map<string, PastInstance>;
  /** The number of instances in each condition. */
  readonly counts: Record<Condition, number>;
  line: StateTimeline<ServiceLevel | "passing">;
  /** The checks that turned critical, newest first. */
  readonly failures: HealthChange[];
  /** Newest first. */
  readonly events: InstanceEvent[];
}

/**
 * Reconstructs past service health by undoing changes, newest first. A service is loaded from the catalog when its
 * first change is undone.
 */
export class HealthRewinder {
  readonly #moment: RegistryMoment;
  readonly #lists: Replica["lists"];
  readonly #services = new Map<string, PastService>();
  readonly #nodes = new Map<string, PastNode>();

  constructor({ fsm, lists }: Pick<Replica, "fsm" | "lists">) {
    this.#moment = fsm.registry.moment();
    this.#lists = lists;
  }

  /** The services that were loaded. */
  get services(): ReadonlyMap<string, PastService> {
    return this.#services;
  }

  /** Loads the current state of the services that are not loaded yet. */
  async read(names: Iterable<string>): Promise<void> {
    for (const name of names) if (!this.#services.has(name)) await this.#lists.run(this.#readAll(name));
  }

  /** Loads all services that are not passing now. */
  async readFailing(): Promise<void> {
    const names = new Set<string>();
    await this.#lists.run(addInSteps(this.#moment.failingServices(), names));
    await this.read(names);
  }

  /** Undoes all changes of one entry, given newest first. */
  async undo(entry: readonly HealthChange[]): Promise<void> {
    for (const { service, node } of entry) await this.read(service === "" ? this.#moment.servicesOn(node) : [service]);
    const touched = new Map<PastInstance, HealthChange[]>();
    for (const change of entry) {
      for (const one of this.#undoOne(change)) {
        if (change.now === "critical") one.service.failures.push(change);
        const own = touched.get(one);
        if (own === undefined) touched.set(one, [change]);
        else own.push(change);
      }
    }
    let sub = touched.size;
    for (const [instance, changes] of touched) {
      sub -= 1;
      settle(instance, changes, sub);
    }
    const services = new Set(Array.from(touched.keys(), ({ service }) => service));
    for (const { line, counts } of services) line.back(levelOf(counts), entry[0]?.time ?? 0);
  }

  *#readAll(name: string): Steps {
    const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
    const service = {
      name,
      instances: new Map(),
      counts,
      line: new StateTimeline(levelOf(counts)),
      failures: [],
      events: [],
    };
    for (const located of this.#moment.instances(name)) {
      this.#addPresent(service, this.#moment.place(located));
      yield;
    }
    service.line = new StateTimeline(levelOf(counts));
    this.#services.set(name, service);
  }

  /** Returns the affected instances. */
  #undoOne(change: HealthChange): Iterable<PastInstance> {
    const { service, node: on, check, was } = change;
    if (service === "") {
      const node = this.#node(on);
      set(node.failing, check, was);
      return node.instances;
    }
    const known = this.#services.get(service);
    assert(known !== undefined, () => `${service} must be read before its changes are taken back`);
    const instance = known.instances.get(change.instance) ?? this.#addGone(known, change);
    if (check === "") instance.isThere = was !== null;
    else set(instance.failing, check, was);
    return [instance];
  }

  #addPresent(service: PastService, placed: PlacedInstance): void {
    const node = this.#node(placed.node.name);
    const failing: Failing = new Map();
    for (const check of placed.checks)
      set(check.service === "" ? node.failing : failing, check.id, isMaintenance(check) ? "maintenance" : check.status);
    const own = placed.checks.filter((check) => check.service !== "");
    const condition = conditionIn(placed);
    service.counts[condition] += 1;
    const { instance } = placed.instance;
    add({ service, instance, node, failing, isLookedAfter: isLookedAfter({ ...placed, checks: own }) }, condition);
  }

  /** Adds an instance that has since been deregistered. */
  #addGone(service: PastService, { instance, node: on, was, now }: HealthChange): PastInstance {
    const isOnMachine = (this.#moment.node(on)?.kind ?? "machine") === "machine";
    const isKept = !isOnMachine && ["native", "agent"].includes(was ?? now ?? "");
    return add({ service, instance, node: this.#node(on), failing: new Map(), isLookedAfter: isKept }, undefined);
  }

  #node(name: string): PastNode {
    const node = this.#nodes.get(name) ?? { name, failing: new Map(), instances: new Set() };
    this.#nodes.set(name, node);
    return node;
  }
}

/** Adds one name in each step. */
export function* addInSteps(names: Iterable<string>, into: Set<string>): Steps {
  for (const name of names) {
    into.add(name);
    yield;
  }
}

type Standing = Pick<PastInstance, "service" | "instance" | "node" | "failing" | "isLookedAfter">;

function add(standing: Standing, condition: Condition | undefined): PastInstance {
  const known = { ...standing, line: new StateTimeline(condition), condition, isThere: condition !== undefined };
  known.service.instances.set(known.instance, known);
  known.node.instances.add(known);
  return known;
}

/** Records the condition of an instance before its changes in one entry. */
function settle(one: PastInstance, changes: readonly HealthChange[], sub: number): void {
  const [last] = changes;
  const { service, instance, line, condition: to } = one;
  const from = one.isThere ? conditionOf(one) : undefined;
  if (last === undefined || from === to) return;
  const { index, time } = last;
  const reason = changes.find(({ check, now }) => (from === undefined ? check === "" : now === to));
  const text = to === undefined || (to === "passing" && from !== undefined) ? "" : firstLine(reason?.text ?? "");
  service.events.push({ index, sub, time, instance, from, to, text });
  if (to !== undefined) service.counts[to] -= 1;
  if (from !== undefined) service.counts[from] += 1;
  one.condition = from;
  line.back(from, time);
}

function set(failing: Failing, check: string, status: string | null): void {
  if (status === "critical" || status === "warning" || status === "maintenance") failing.set(check, status);
  else failing.delete(check);
}

/** The condition of an instance, by its checks and those of its node. */
export function conditionIn({ checks, status }: Pick<PlacedInstance, "checks" | "status">): Condition {
  return checks.some(isMaintenance) ? "maintenance" : status;
}

function conditionOf({ failing, node, isLookedAfter: isKept }: PastInstance): Condition {
  let worst: Condition = "passing";
  for (const [check, status] of [...failing, ...node.failing]) {
    // Maintenance is deliberate, so it takes precedence over failures.
    if (status === "maintenance") return status;
    if (!isKept || check !== SERF_HEALTH) worst = worse(worst, status);
  }
  return worst;
}

interface RewindRange {
  readonly afterIndex: LogIndex;
  readonly until: LogIndex;
  /** Only changes of these services, and of these nodes; missing: all. */
  readonly services?: readonly string[];
  readonly nodes?: readonly string[];
}

/**
 * Undoes the health changes in a range of indexes, newest first, as far as the caller iterates. Yields the last change
 * of each entry.
 */
export async function* rewindHealth(
  history: History,
  rewinder: HealthRewinder,
  range: RewindRange,
): AsyncGenerator<HealthChange> {
  let next: LogIndex | undefined = range.until;
  while (next !== undefined) {
    const found = await history.health({ ...range, until: next, limit: STEP });
    const ofServices = found.changes.filter(({ was, now }) => (now ?? was) !== "server");
    for (const entry of Map.groupBy(ofServices, ({ index }) => index).values()) {
      const [last] = entry;
      if (last === undefined) continue;
      await rewinder.undo(entry);
      yield last;
    }
    ({ next } = found);
  }
}
