// The steps of a seed. They follow from the seed alone: nothing here looks at a cluster.
import { createPrng, type Prng } from "../../src/base/index.ts";

export const SERVER_HOSTS = ["s1", "s2", "s3", "s4", "s5", "s6"];
export const APP_HOSTS = ["app1", "app2"];

export const DISK_FAULTS = ["full-disk", "slow-syncs", "slow-disk", "hung-syncs", "hung-disk"];
export const FAULTS = [...DISK_FAULTS, "starved-cpu", "lost-input", "lost-output"];
/** Of each sync, each disk call, or each pause of the process: well below, near and above the timeouts. */
const DELAYS_MS = { "slow-syncs": [300, 1500, 4000], "slow-disk": [20, 200, 2000], "starved-cpu": [300, 1500, 4000] };
/** The faults that hit all servers alike. A write waits for several syncs, which must fit into its time limit. */
const SHARED_FAULTS: readonly { fault: string; delayMs?: number }[] = [
  ...[600, 1400, 2200].map((delayMs) => ({ fault: "slow-syncs", delayMs })),
  { fault: "slow-link" },
];

/** What the steps so far have made of the cluster. */
interface Model {
  servers: string[];
  /** `old`: the servers run the last release. `upgraded`: they no longer do, and can be rolled back. */
  release: "old" | "upgraded" | "new";
  /** A server whose file is that of a single server. That slip shows only when it loses its disk, so this is likely. */
  exposed?: string;
}

const maybe = <T>(random: Prng, probability: number, value: T): T | undefined =>
  random.chance(probability) ? value : undefined;
const unused = ({ servers }: Model): string[] => SERVER_HOSTS.filter((name) => !servers.includes(name));
const minorityOf = ({ servers }: Model): number => (servers.length - 1) / 2;

function some(random: Prng, names: readonly string[], count: number): string[] {
  const drawn = names.map((name) => ({ name, order: random.float() })).toSorted((a, b) => a.order - b.order);
  return drawn.slice(0, count).map(({ name }) => name);
}

/** How likely each operation is, and its arguments. `draw` updates the model. */
const DRAWS = {
  grow: {
    weight: ({ servers }: Model) => ({ 1: 12, 3: 1 })[servers.length] ?? 0,
    draw: (random: Prng, model: Model) => {
      const hosts = unused(model).slice(0, 2);
      const slip = maybe(random, 0.5, "files-not-updated" as const);
      if (slip !== undefined && model.servers.length === 1) model.exposed = model.servers[0];
      model.servers.push(...hosts);
      return { hosts, slip };
    },
  },
  shrink: {
    weight: ({ servers }: Model) => ({ 3: 1, 5: 8 })[servers.length] ?? 0,
    draw: (random: Prng, model: Model) => {
      const hosts = some(random, model.servers, 2);
      model.servers = model.servers.filter((name) => !hosts.includes(name));
      model.exposed = undefined;
      if (model.servers.length === 3 && random.chance(0.3)) return { hosts, slip: "unattended" as const };
      const slips = ["repeated", "no-address"] as const;
      return { hosts, isFirstDead: random.chance(0.3), slip: maybe(random, 0.5, random.pick(slips)) };
    },
  },
  replace: {
    weight: ({ servers, exposed }: Model) => (exposed === undefined ? (servers.length > 1 ? 4 : 0) : 30),
    draw: (random: Prng, model: Model) => {
      const host = model.exposed ?? random.pick(model.servers);
      const by = model.exposed === undefined && random.chance(0.5) ? unused(model)[0] : host;
      model.exposed = undefined;
      model.servers = model.servers.map((name) => (name === host ? by : name));
      if (by !== host && model.release !== "old" && random.chance(0.5))
        return { host, by, slip: "unattended" as const, startsFirst: random.chance(0.5) };
      return { host, by, slip: maybe(random, 0.2, "repeated" as const) };
    },
  },
  move: {
    weight: () => 3,
    draw: (random: Prng, { servers }: Model) => {
      const which = servers.length === 1 ? "all" : random.pick(["leader", "follower", "followers", "all"] as const);
      return { which, isLive: which !== "all" && random.chance(0.6) };
    },
  },
  restart: {
    weight: () => 1,
    draw: (random: Prng, { servers }: Model) => ({
      host: random.pick([...servers, ...APP_HOSTS]),
      slip: maybe(random, 0.6, "old-file" as const),
    }),
  },
  transfer: { weight: ({ servers }: Model) => (servers.length > 1 ? 1 : 0), draw: () => ({}) },
  rotate: {
    weight: () => 2,
    draw: (random: Prng) => ({
      keepsCa: random.chance(0.3),
      slip: maybe(random, 0.5, random.pick(["no-transition", "app-missed"] as const)),
    }),
  },
  rotateKey: { weight: () => 1, draw: () => ({}) },
  upgrade: {
    weight: ({ release }: Model) => (release === "old" ? 12 : 0),
    draw: (random: Prng, model: Model) => {
      model.release = "upgraded";
      return { slip: maybe(random, 0.3, "apps-not-upgraded" as const) };
    },
  },
  rollBack: {
    weight: ({ release }: Model) => (release === "upgraded" ? 2 : 0),
    draw: (_: Prng, model: Model) => {
      model.release = "old";
      return {};
    },
  },
  finalize: {
    weight: ({ release }: Model) => (release === "upgraded" ? 8 : 0),
    draw: (random: Prng, model: Model) => {
      model.release = "new";
      return { slip: maybe(random, 0.3, "repeated" as const) };
    },
  },
  recover: {
    weight: ({ servers }: Model) => (servers.length > 1 ? 2 : 0),
    draw: (random: Prng, { servers }: Model) => ({
      host: random.pick(servers),
      slip: maybe(random, 0.4, "old-directory" as const),
    }),
  },
  loseAllDisks: {
    weight: () => 2,
    draw: (_: Prng, model: Model) => {
      // The new cluster starts at the highest cluster version, which rules out a rollback.
      if (model.release === "upgraded") model.release = "new";
      return {};
    },
  },
  restore: {
    weight: () => 2,
    draw: (random: Prng) => {
      const from = random.pick(["file", "store"] as const);
      const slips = from === "file" ? (["repeated", "old-file"] as const) : (["repeated"] as const);
      return { from, slip: maybe(random, 0.5, random.pick(slips)) };
    },
  },
  rehearse: { weight: () => 1, draw: () => ({}) },
  crash: {
    weight: () => 1,
    draw: (random: Prng, { servers }: Model) => {
      const all = [...servers, ...APP_HOSTS];
      return { hosts: some(random, all, random.pick([1, 2, all.length])) };
    },
  },
  isolate: {
    weight: () => 1,
    draw: (random: Prng, model: Model) => ({
      hosts: some(random, [...model.servers, ...APP_HOSTS], 1 + minorityOf(model)),
      by: random.pick(["cable", "pause"] as const),
      seconds: random.between(2, 16),
    }),
  },
  loseApp: { weight: () => 1, draw: (random: Prng) => ({ host: random.pick(APP_HOSTS) }) },
  stall: {
    weight: () => 3,
    draw: (random: Prng) => ({
      host: random.pick(APP_HOSTS),
      when: random.pick(["running", "started", "connected", "connected"] as const),
      seconds: random.between(2, 13),
      first: random.pick(["oldest", "oldest", "newest"] as const),
    }),
  },
  sicken: {
    // It is skipped while the last release runs, and a single server has few claims to test.
    weight: ({ release, servers }: Model) => (release === "old" ? 2 : servers.length === 1 ? 5 : 24),
    draw: (random: Prng, { servers }: Model) => {
      const places = servers.length === 1 ? ["leader"] : ["leader", "leader", "follower", "follower"];
      const [at, fault] = [random.pick([...places, random.pick(APP_HOSTS)]), random.pick(FAULTS)];
      const delayMs = fault in DELAYS_MS ? random.pick<number>(DELAYS_MS[fault]) : undefined;
      const killsLeader = random.chance(0.5);
      const isShared = servers.length > 1 && random.pick([false, false, false, true]);
      return { ...(isShared ? { at: "all", ...random.pick(SHARED_FAULTS) } : { at, fault, delayMs }), killsLeader };
    },
  },
};

export type Operation = keyof typeof DRAWS;
export type Arguments<Name extends Operation> = ReturnType<(typeof DRAWS)[Name]["draw"]>;
export const OPERATIONS = Object.keys(DRAWS) as Operation[];

/** After these the failure tolerance is always tested, and after others sometimes. */
const CHANGE_MEMBERS: readonly Operation[] = ["grow", "shrink", "replace", "move", "recover", "rotate"];
/** Killing servers after these would reconnect the client agents, and so hide what has happened to them. */
const HIT_APPS: readonly Operation[] = ["stall", "loseApp", "sicken"];

export interface Step {
  readonly operation: Operation;
  readonly arguments: object;
  /** Which servers test the failure tolerance afterwards; undefined: it is not tested. */
  readonly kills: { readonly isLeaderFirst: boolean; readonly order: readonly string[] } | undefined;
  readonly testsBackup: boolean;
}

export interface Plan {
  readonly servers: readonly string[];
  /** The cluster begins on the last release. */
  readonly isOld: boolean;
  readonly steps: readonly Step[];
}

/** A longer plan begins with the operations of a shorter one. */
export function planOf(seed: number, count: number, isOnlySick = false): Plan {
  const random = createPrng(seed);
  const servers = SERVER_HOSTS.slice(0, isOnlySick ? 3 : random.pick([1, 1, 1, 3, 3, 3, 3, 5]));
  const isOld = !isOnlySick && random.chance(0.3);
  const model: Model = { servers: [...servers], release: isOld ? "old" : "new" };
  const operations: Operation[] = isOnlySick ? ["sicken"] : OPERATIONS;
  return { servers, isOld, steps: Array.from({ length: count }, () => drawStep(random.fork(), model, operations)) };
}

function drawStep(random: Prng, model: Model, operations: readonly Operation[]): Step {
  const operation = random.pick(operations.flatMap((name) => Array<Operation>(DRAWS[name].weight(model)).fill(name)));
  const drawn = DRAWS[operation].draw(random, model);
  const kills = { isLeaderFirst: random.chance(0.7), order: some(random, model.servers, model.servers.length) };
  const killChance = CHANGE_MEMBERS.includes(operation) ? 1 : HIT_APPS.includes(operation) ? 0 : 0.3;
  const testsBackup = operation !== "rehearse" && random.chance(0.25);
  return { operation, arguments: drawn, kills: maybe(random, killChance, kills), testsBackup };
}

export function describeStart({ servers, isOld }: Plan): string {
  return `init servers=${servers.join()}${isOld ? " release=last" : ""}`;
}

export function describeStep(step: Step): string {
  const set = Object.entries(step.arguments).filter(([, value]) => value !== undefined && value !== false);
  return [step.operation, ...set.map(([name, value]) => (value === true ? name : `${name}=${String(value)}`))].join(
    " ",
  );
}
