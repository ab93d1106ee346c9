import { addInSteps, assert, type Clock, type LogIndex, type Steps } from "../../base/index.ts";
import {
  isLookedAfter,
  isMaintenance,
  SERF_HEALTH,
  SERVERS,
  type CheckRow,
  type PlacedInstance,
  type RegistryMoment,
} from "../../fsm/index.ts";
import type { HealthChange, History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import { conditionOf, firstLine, worse, type Condition } from "../insight/condition.ts";
import { isDrained, levelOf, type InstanceCounts, type ServiceLevel } from "../insight/service-state.ts";
import { isExcused } from "./is-excused.ts";
import { StateTimeline } from "./state-timeline.ts";

/** The checks of a node or an instance. */
export interface PastChecks {
  /** Those that do not pass at the point that the rewinder has reached, by ID. */
  readonly failing: Map<string, Condition>;
  /** Those that do not pass now, by ID. */
  readonly current: Map<string, CheckRow>;
  /** The changes that were undone, newest first. */
  readonly changes: HealthChange[];
}

interface PastNode extends PastChecks {
  readonly name: string;
  readonly instances: Set<PastInstance>;
}

export interface PastInstance extends PastChecks {
  readonly instance: string;
  readonly service: PastService;
  readonly node: PastNode;
  /** It is not affected when its node, a server, is unreachable. */
  readonly outlivesNode: boolean;
  /** Its current checks, and those of its node. Empty: it is no longer registered. */
  readonly checks: readonly CheckRow[];
  readonly line: StateTimeline<Condition>;
  /** The oldest of its events so far. */
  nextEvent: InstanceEvent | undefined;
  /** From the end of a maintenance up to the entry with which the checks passed in time. That counts as maintenance. */
  readonly returns: { readonly from: LogIndex; readonly until: LogIndex }[];
  isRegistered: boolean;
  /** Undefined: it was not registered. */
  condition: Condition | undefined;
}

/** An instance was registered (no `from`), was deregistered (no `to`), or changed its condition. */
export interface InstanceEvent {
  readonly index: LogIndex;
  /** Counts the changes of one log entry from 0. */
  readonly sub: number;
  /** In Unix ms. */
  readonly time: number;
  readonly instance: string;
  from: Condition | undefined;
  readonly to: Condition | undefined;
  readonly text: string;
}

export interface PastService {
  readonly name: string;
  readonly instances: Map<string, PastInstance>;
  /** At the point that the rewinder has reached. */
  readonly counts: InstanceCounts;
  /** Newest first. */
  readonly events: InstanceEvent[];
}

export interface ServiceLines {
  readonly line: StateTimeline<ServiceLevel | "passing">;
  /** When it had no usable instance while some were in maintenance. */
  readonly drained: StateTimeline<"unavailable">;
}

/**
 * Reconstructs past service health from the current one by undoing changes, newest first. A service is read from the
 * registry when its first change is undone.
 */
export class HealthRewinder {
  readonly #moment: RegistryMoment;
  readonly #lists: Replica["lists"];
  readonly #services = new Map<string, PastService>();
  readonly #nodes = new Map<string, PastNode>();
  /** The reachable servers. */
  #servers: readonly PlacedInstance[] | undefined;
  /** The time of the moment, in Unix ms. */
  readonly #now: number;

  constructor({ fsm, lists }: Pick<Replica, "fsm" | "lists">, clock: Pick<Clock, "wall">) {
    this.#now = clock.wall();
    this.#moment = fsm.registry.moment();
    this.#lists = lists;
  }

  /** The services that have been read. */
  get services(): ReadonlyMap<string, PastService> {
    return this.#services;
  }

  /** Reads the current state of services, unless they have been read. */
  async read(names: Iterable<string>): Promise<void> {
    for (const name of names) if (!this.#services.has(name)) await this.#lists.run(this.#readService(name));
  }

  /** Reads all services that do not pass now. */
  async readFailing(): Promise<void> {
    const names = new Set<string>();
    await this.#lists.run(addInSteps(this.#moment.failingServices(), names));
    await this.read(names);
  }

  /** Undoes all changes of one log entry, newest first. */
  async undo(entry: readonly HealthChange[]): Promise<void> {
    for (const { service, node } of entry) await this.read(service === "" ? this.#moment.servicesOn(node) : [service]);
    const touched = new Map<PastInstance, HealthChange[]>();
    for (const change of entry) {
      for (const one of this.#undoOne(change)) {
        const own = touched.get(one);
        if (own === undefined) touched.set(one, [change]);
        else own.push(change);
      }
    }
    let sub = touched.size;
    for (const [instance, changes] of touched) {
      sub -= 1;
      if (changes[0] !== undefined) extendMaintenance(instance, changes[0], this.#now);
      recordEvent(instance, changes, sub);
    }
  }

  *#readService(name: string): Steps {
    const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
    const service: PastService = { name, instances: new Map(), counts, events: [] };
    for (const located of this.#moment.instances(name)) {
      this.#addCurrent(service, this.#moment.place(located));
      yield;
    }
    this.#services.set(name, service);
  }

  /** Returns the affected instances. */
  #undoOne(change: HealthChange): Iterable<PastInstance> {
    const { service, check, was } = change;
    if (service === "") {
      const node = this.#node(change.node);
      node.changes.push(change);
      setStatus(node, check, was);
      return node.instances;
    }
    const known = this.#services.get(service);
    assert(known !== undefined, () => `${service} must be read before its changes are undone`);
    const instance = known.instances.get(change.instance) ?? this.#addDeregistered(known, change);
    instance.changes.push(change);
    if (check === "") instance.isRegistered = was !== null;
    else setStatus(instance, check, was);
    return [instance];
  }

  #addCurrent(service: PastService, placed: PlacedInstance): void {
    const node = this.#node(placed.node.name);
    const outlivesNode = isLookedAfter(placed, this.#isHostAlive(placed.node));
    const condition = conditionOf(placed);
    service.counts[condition] += 1;
    const instance = add(
      { service, instance: placed.instance.instance, node, outlivesNode, checks: placed.checks },
      condition,
    );
    for (const check of placed.checks) {
      if (check.status === "passing") continue;
      const owner = check.service === "" ? node : instance;
      owner.current.set(check.id, check);
      setStatus(owner, check.id, isMaintenance(check) ? "maintenance" : check.status);
    }
  }

  /** Whether another server on the node's host is reachable. That is assumed for the past, too. */
  #isHostAlive({ name, address, kind }: PlacedInstance["node"]): boolean {
    if (kind !== "server") return false;
    this.#servers ??= Array.from(this.#moment.instances(SERVERS), (one) => this.#moment.place(one)).filter(
      ({ node, checks }) =>
        node.kind === "server" && checks.some(({ id, status }) => id === SERF_HEALTH && status === "passing"),
    );
    return this.#servers.some(({ node }) => node.address === address && node.name !== name);
  }

  #addDeregistered(service: PastService, { instance, node, was, now }: HealthChange): PastInstance {
    const isOnMachine = (this.#moment.node(node)?.kind ?? "machine") === "machine";
    const outlivesNode = !isOnMachine && ["native", "agent"].includes(was ?? now ?? "");
    return add({ service, instance, node: this.#node(node), outlivesNode, checks: [] }, undefined);
  }

  #node(name: string): PastNode {
    const node = this.#nodes.get(name) ?? { name, ...noChecks(), instances: new Set() };
    this.#nodes.set(name, node);
    return node;
  }
}

/** The states of a service, from its events. Call it when the rewinder is done: an older change can correct an event. */
export function linesOf({ counts: oldest, events }: PastService): ServiceLines {
  const counts = { ...oldest };
  for (const { from, to } of events) move(counts, from, to);
  const line = new StateTimeline(levelOf(counts));
  const drained = new StateTimeline<"unavailable">(isDrained(counts) ? "unavailable" : undefined);
  for (const [at, { index, time, from, to }] of events.entries()) {
    move(counts, to, from);
    if (events[at + 1]?.index === index) continue;
    line.back(levelOf(counts), time);
    drained.back(isDrained(counts) ? "unavailable" : undefined, time);
  }
  return { line, drained };
}

function move(counts: InstanceCounts, from: Condition | undefined, to: Condition | undefined): void {
  if (from !== undefined) counts[from] -= 1;
  if (to !== undefined) counts[to] += 1;
}

function noChecks(): PastChecks {
  return { failing: new Map(), current: new Map(), changes: [] };
}

function add(
  identity: Pick<PastInstance, "service" | "instance" | "node" | "outlivesNode" | "checks">,
  condition: Condition | undefined,
): PastInstance {
  const added = {
    ...identity,
    ...noChecks(),
    line: new StateTimeline(condition),
    nextEvent: undefined,
    returns: [],
    condition,
    isRegistered: condition !== undefined,
  };
  added.service.instances.set(added.instance, added);
  added.node.instances.add(added);
  return added;
}

/** If this entry ended a maintenance, and the checks then passed in time, the maintenance lasted until they did. */
function extendMaintenance(one: PastInstance, end: HealthChange, now: number): void {
  if (one.condition !== "critical" || !one.isRegistered || pastCondition(one) !== "maintenance") return;
  const until = one.nextEvent ?? { index: Infinity, time: now };
  if (!isExcused(one, end, until)) return;
  one.returns.push({ from: end.index, until: until.index });
  move(one.service.counts, "critical", "maintenance");
  one.condition = "maintenance";
  one.line.correct("maintenance");
  if (one.nextEvent !== undefined) one.nextEvent.from = "maintenance";
}

/** Records the condition that an instance had before its changes in one entry. */
function recordEvent(one: PastInstance, changes: readonly HealthChange[], sub: number): void {
  const [last] = changes;
  const { service, instance, line, condition: to } = one;
  const from = one.isRegistered ? pastCondition(one) : undefined;
  if (last === undefined || from === to) return;
  const { index, time } = last;
  const reason = changes.find(({ check, now }) => (from === undefined ? check === "" : now === to));
  const text = to === undefined || (to === "passing" && from !== undefined) ? "" : firstLine(reason?.text ?? "");
  one.nextEvent = { index, sub, time, instance, from, to, text };
  service.events.push(one.nextEvent);
  move(service.counts, to, from);
  one.condition = from;
  line.back(from, time);
}

function setStatus({ failing }: PastChecks, check: string, status: string | null): void {
  if (status === "critical" || status === "warning" || status === "maintenance") failing.set(check, status);
  else failing.delete(check);
}

function pastCondition({ failing, node, outlivesNode }: PastInstance): Condition {
  let worst: Condition = "passing";
  for (const [check, status] of [...failing, ...node.failing]) {
    // Maintenance takes precedence over every failure.
    if (status === "maintenance") return status;
    if (!outlivesNode || check !== SERF_HEALTH) worst = worse(worst, status);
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

/** The page size. Other requests are served between pages. */
const STEP = 1000;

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
