import { type Clock, type Steps } from "../../base/index.ts";
import { SERVERS, type PlacedInstance } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import { groupByCause, keyOf, type Cause } from "./common-cause.ts";
import { SharedLook } from "./shared-look.ts";
import { stateOf, worstFirst, type ServiceLevel, type ServiceState } from "./service-state.ts";

/** Services that fail for one reason. */
export interface Outage {
  readonly cause: Cause;
  /** The instance at the address for which the others wait; undefined: it is not registered. */
  readonly culprit: PlacedInstance | undefined;
  /** When the first of them failed, by the wall clock; undefined: this server does not know. */
  readonly since: number | undefined;
  /** Those that still fail, the worst first. */
  readonly services: readonly ServiceState[];
  /** All that have failed, with those that work again. */
  readonly names: ReadonlySet<string>;
}

/** How the services are. */
export interface ServicesNow {
  readonly count: number;
  /** All that do not pass, the worst first. */
  readonly states: readonly ServiceState[];
  readonly outages: readonly Outage[];
  /** For the first sentence: a service that works again counts as before for some seconds. */
  readonly levels: ReadonlyMap<string, ServiceLevel>;
}

const SETTLED_MS = 10_000;
/** An outage that came back may return for as long. */
const OVER_MS = 60_000;

interface Known {
  readonly cause: Cause;
  since: number | undefined;
  seenAt: number;
  readonly names: Set<string>;
}

export interface OutagesOptions {
  readonly replica: Pick<Replica, "fsm" | "lists">;
  readonly clock: Pick<Clock, "now">;
}

/** Finds out which services fail, and which of them for one reason. All who ask share a look. */
export class Outages {
  readonly #options: OutagesOptions;
  readonly #shared: SharedLook<ServicesNow>;
  readonly #known = new Map<string, Known>();
  #worst = new Map<string, { readonly level: ServiceLevel; readonly at: number }>();

  constructor(options: OutagesOptions) {
    this.#options = options;
    this.#shared = new SharedLook(options.clock, async () => this.#see());
  }

  async look(): Promise<ServicesNow> {
    return this.#shared.get();
  }

  async #see(): Promise<{ readonly found: ServicesNow; readonly count: number }> {
    const { replica } = this.#options;
    const states: ServiceState[] = [];
    const count = replica.fsm.registry.serviceNames().filter((name) => name !== SERVERS).length;
    await replica.lists.run(this.#lookAtAll(states));
    states.sort(worstFirst);
    const seen = states.reduce((sum, { instances: own }) => sum + own, 0);
    return { found: { count, states, outages: this.#group(states), levels: this.#settle(states) }, count: seen };
  }

  *#lookAtAll(states: ServiceState[]): Steps {
    const { fsm } = this.#options.replica;
    const moment = fsm.registry.moment();
    const seen = new Set([SERVERS]);
    for (const name of moment.failingServices()) {
      yield;
      if (seen.has(name)) continue;
      seen.add(name);
      const state = yield* stateOf(moment, name);
      if (state === undefined) continue;
      const since = state.since === undefined ? undefined : fsm.dateOf(state.since);
      states.push({ ...state, since });
    }
  }

  #group(states: readonly ServiceState[]): readonly Outage[] {
    const now = this.#options.clock.now();
    for (const [key, { seenAt }] of this.#known) if (seenAt < now - OVER_MS) this.#known.delete(key);
    const critical = states.filter(({ level }) => level === "down" || level === "hurt");
    const { groups } = groupByCause(critical, new Set(this.#known.keys()));
    return groups.map(({ cause, services: waiting }) => {
      const culprit = cause.kind === "address" ? this.#instanceAt(cause.name) : undefined;
      // Its own checks say something else than those of the others.
      const own = critical.find(({ name }) => name === culprit?.instance.service);
      const services = [...new Set([...waiting, ...(own === undefined ? [] : [own])])];
      const times = services.flatMap(({ since }) => since ?? []);
      const first = times.length === 0 ? undefined : Math.min(...times);
      const known = this.#known.get(keyOf(cause)) ?? { cause, since: first, seenAt: now, names: new Set() };
      known.seenAt = now;
      known.since ??= first;
      for (const { name } of services) known.names.add(name);
      this.#known.set(keyOf(cause), known);
      return { cause, culprit, since: known.since, services: services.toSorted(worstFirst), names: known.names };
    });
  }

  /** The instance that a client reaches at `HOST:PORT`. */
  #instanceAt(address: string): PlacedInstance | undefined {
    const { registry } = this.#options.replica.fsm;
    const at = address.lastIndexOf(":");
    const [host, port] = [address.slice(0, at).replace(/^\[(.*)\]$/, "$1"), Number(address.slice(at + 1))];
    const onNodes = registry.nodesAt(host).flatMap(({ name }) => registry.instancesOn(name));
    const here = onNodes.filter(({ instance }) => ["", host].includes(instance.address));
    return [...registry.instancesAt(host), ...here].find(({ instance }) => instance.port === port);
  }

  /** Worse at once, better only when it stays better: a sentence that flickers says nothing. */
  #settle(states: readonly ServiceState[]): ReadonlyMap<string, ServiceLevel> {
    const now = this.#options.clock.now();
    const worst = new Map(states.map(({ name, level }) => [name, { level, at: now }] as const));
    for (const [name, before] of this.#worst) {
      const next = worst.get(name)?.level;
      const isBetter = next === undefined || RANK[next] < RANK[before.level];
      if (isBetter && before.at > now - SETTLED_MS) worst.set(name, before);
    }
    this.#worst = worst;
    return new Map([...worst].map(([name, { level }]) => [name, level]));
  }
}

const RANK: Readonly<Record<ServiceLevel, number>> = { down: 4, hurt: 3, warning: 2, maintenance: 1 };
