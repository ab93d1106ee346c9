import { createPrng, type Prng } from "../../src/base/index.ts";

export const IDS = "abcde";

/** What clients, operators and time do. */
const EVENTS = ["timeout", "wait", "write", "read", "flip", "joint", "remove", "admit", "transfer", "compact"] as const;
const PROCEDURES = ["recover", "restore"] as const;
export const FAULTS = [
  "crash",
  "restart",
  "stop",
  "gone",
  "slow",
  "deaf",
  "full",
  "wipe",
  "confess",
  "rollback",
  "resume",
] as const;
const ACTIONS = [...EVENTS, ...PROCEDURES, ...FAULTS];
export type Action = (typeof ACTIONS)[number];

/** The chance of each beside the draw, as they show most faults only together with others. */
const COMMON = { timeout: 0.6, rollback: 0.3, flip: 0.3, read: 0.2, restart: 0.2 } as const;

/** Who promotes learners by itself. The operator's `flip` and `joint` do so in any case. */
const PROMOTERS = ["operator", "core", "autopilot"] as const;

/** The links change, one action happens, and messages are delivered. */
export interface Round {
  /** The links that are down from now on, such as `ab`; missing: as before. */
  readonly cut?: readonly string[];
  readonly action: Action;
  /** The ID of the server. */
  readonly at: string;
  /** Chooses among leaders or copies, and orders the deliveries. 0: the first, and in the order of sending. */
  readonly choice: number;
  /** The number of deliveries; missing: until no message is left. */
  readonly hops?: number;
}

export interface Schedule {
  readonly size: number;
  readonly voters: number;
  /** `bootstrap`: `a` has just created a cluster that expects the voters, and the others are empty. */
  readonly start: "formed" | "bootstrap";
  readonly promoter: (typeof PROMOTERS)[number];
  readonly rounds: readonly Round[];
  /** In the end, these servers are healed and the others stay down. Empty: this is left out. */
  readonly healed: string;
  /** After that, the operator brings all servers back as voters, as the manual says. */
  readonly isRepaired: boolean;
}

/** Swarm testing: each schedule has its own subset of the actions, with its own weights. */
export function drawSchedule(seed: number): Schedule {
  const random = createPrng(seed);
  const size = random.pick([2, 3, 3, 3, 3, 4, 4, 5]);
  const ids = IDS.slice(0, size).split("");
  const start = random.chance(0.2) ? "bootstrap" : "formed";
  const drawn = Array.from({ length: random.pick([0, 1, 2, 3, 5, 10, 20]) }, () => random.pick(ACTIONS));
  const needed: Action[] = start === "bootstrap" ? ["write", "admit", "wait"] : ["write"];
  const common = Object.entries(COMMON).flatMap(([action, chance]) =>
    random.chance(chance) ? (action as Action) : [],
  );
  const actions = [...needed, ...common, ...drawn].flatMap((action) =>
    Array.from({ length: random.between(1, 4) }, () => action),
  );
  // Faults that need several steps often concern one server.
  const targets = random.chance(0.5) ? ids : [...ids, ...Array.from({ length: size }).fill(random.pick(ids))];
  const cutChance = random.pick([0, 0.1, 0.4, 0.8]);
  const hopsChance = random.pick([0, 0.3, 0.8, 1]);
  const rounds = Array.from({ length: random.between(6, 40) }, () => ({
    ...(random.chance(cutChance) ? { cut: drawCut(random, ids) } : {}),
    action: random.pick(actions),
    at: random.pick(targets) as string,
    choice: random.between(0, 60),
    ...(random.chance(hopsChance) ? { hops: random.between(0, 8) } : {}),
  }));
  const down = random.pick([ids, ids, [random.pick(ids)], [random.pick(ids)], ids.filter(() => random.chance(0.3))]);
  return {
    size,
    voters: random.pick([size, size, size - 1, size - 1, random.between(1, size)]),
    start,
    promoter: random.pick(PROMOTERS),
    rounds,
    healed: ids.filter((id) => !down.includes(id)).join(""),
    isRepaired: random.chance(0.1),
  };
}

/** Two sides, or any set of links. */
function drawCut(random: Prng, ids: readonly string[]): readonly string[] {
  const links = ids.flatMap((from, at) => ids.slice(at + 1).map((to) => from + to));
  if (random.chance(0.3)) return links.filter(() => random.chance(0.3));
  const side = ids.filter(() => random.chance(0.5));
  return links.filter((link) => side.includes(link[0]!) !== side.includes(link[1]!));
}

/** One line for each step. {@link parseSchedule} reads it, so that a failure can be kept as a test. */
export function scheduleText({ size, voters, start, promoter, rounds, healed, isRepaired }: Schedule): string {
  return [
    `${voters} voters of ${size}, ${start}, ${promoter} promotes`,
    ...rounds.map(roundText),
    ...(healed === "" ? [] : [`heal only ${healed}`]),
    ...(isRepaired ? ["repair"] : []),
  ].join("\n");
}

function roundText({ cut, action, at, choice, hops }: Round): string {
  const links = cut === undefined ? "" : `[cut ${cut.length === 0 ? "none" : cut.join(" ")}] `;
  return `${links}${action} ${at}${choice === 0 ? "" : ` #${choice}`}${hops === undefined ? "" : ` (${hops} hops)`}`;
}

const HEAD = new RegExp(`^([1-5]) voters of ([2-5]), (formed|bootstrap), (${PROMOTERS.join("|")}) promotes$`);
const ROUND = new RegExp(
  String.raw`^(?:\[cut (none|[a-e]{2}(?: [a-e]{2})*)\] )?(${ACTIONS.join("|")}) ([a-e])(?: #(\d+))?(?: \((\d+) hops\))?$`,
);

/** Steps are separated by line breaks or semicolons. @throws SyntaxError */
export function parseSchedule(text: string): Schedule {
  const [head, ...steps] = text
    .trim()
    .split(/[\n;]/)
    .map((line) => line.trim());
  const [, voters, size, start, promoter] = matched(HEAD, head!);
  const isRepaired = steps.at(-1) === "repair";
  if (isRepaired) steps.pop();
  const healed = /^heal only ([a-e]+)$/.exec(steps.at(-1) ?? "")?.[1] ?? "";
  if (healed !== "") steps.pop();
  const rounds = steps.map((step) => {
    const [, cut, action, at, choice = "0", hops] = matched(ROUND, step);
    if (IDS.indexOf(at!) >= Number(size)) throw new SyntaxError(`There is no such server: "${step}"`);
    return {
      ...(cut === undefined ? {} : { cut: cut === "none" ? [] : cut.split(" ") }),
      action,
      at,
      choice: Number(choice),
      ...(hops === undefined ? {} : { hops: Number(hops) }),
    };
  });
  return { size: Number(size), voters: Number(voters), start, promoter, rounds, healed, isRepaired } as Schedule;
}

function matched(pattern: RegExp, line: string): readonly (string | undefined)[] {
  const found = pattern.exec(line);
  if (found === null) throw new SyntaxError(`Cannot read this step of a schedule: "${line}"`);
  return found;
}
