import { parseArgs } from "node:util";
import { RELEASES } from "../e2e/released-build.ts";

type Release = (typeof RELEASES)[number];

export interface Options {
  /** The selected parts of the benchmark; empty: all. */
  readonly wanted: readonly string[];
  readonly isHelpWanted: boolean;
  /** Comparisons with etcd use TLS and authentication, unless `--open` is given. */
  readonly isSecured: boolean;
  readonly rounds: number | undefined;
  readonly seconds: number | undefined;
  readonly warmUp: number | undefined;
  /** An earlier release, to measure in place of etcd and Consul. */
  readonly peer: Release | undefined;
  readonly syncDelayMs: number | undefined;
  /** Small writes of another application during a load. */
  readonly neighbourPerSecond: number | undefined;
  /** The flags on the command line, except for `--help`. */
  readonly givenFlags: readonly string[];
  /** The mistakes in the command line and the environment. */
  readonly problems: readonly string[];
}

type Environment = Readonly<Record<string, string | undefined>>;

const FLAGS = {
  help: { type: "boolean", short: "h" },
  open: { type: "boolean" },
  rounds: { type: "string" },
  seconds: { type: "string" },
  "warm-up": { type: "string" },
  peer: { type: "string" },
  "sync-delay": { type: "string" },
  neighbour: { type: "string" },
} as const;

export type Flag = Exclude<keyof typeof FLAGS, "help">;

/** From one write in 100 s to a rate that is no longer quiet. */
const NEIGHBOUR_PER_SECOND = { min: 0.01, max: 1000 };

/** Flags come before ROUNDS, SECONDS and WARM_UP in the environment. */
export function parseOptions(words: readonly string[], environment: Environment): Options {
  const problems: string[] = [];
  const { values, positionals } = flagsOf(words, problems);
  const count = (flag: "rounds" | "seconds" | "warm-up", variable: string): number | undefined => {
    const [name, text] = values[flag] === undefined ? [variable, environment[variable]] : [`--${flag}`, values[flag]];
    return text === undefined ? undefined : countOf(name, text, { problems, atLeast: 1 });
  };
  const { peer, "sync-delay": syncDelay, neighbour } = values;
  const parsed: Options = {
    wanted: positionals,
    isHelpWanted: values.help === true,
    isSecured: values.open !== true,
    rounds: count("rounds", "ROUNDS"),
    seconds: count("seconds", "SECONDS"),
    warmUp: count("warm-up", "WARM_UP"),
    peer: peer === undefined ? undefined : releaseOf(peer, problems),
    syncDelayMs: syncDelay === undefined ? undefined : countOf("--sync-delay", syncDelay, { problems, atLeast: 0 }),
    neighbourPerSecond: neighbour === undefined ? undefined : neighbourRateOf(neighbour, problems),
    givenFlags: Object.keys(values).filter((flag) => flag !== "help"),
    problems,
  };
  if (parsed.seconds !== undefined && parsed.seconds < loadSecondsMin(parsed))
    problems.push(`--neighbour ${neighbour} needs loads of at least ${loadSecondsMin(parsed)} s: raise --seconds`);
  return parsed;
}

/** A load must last for one period of the neighbour, or that would not write during it. */
export function loadSecondsMin({ neighbourPerSecond = 1 }: Options): number {
  return Math.ceil(1 / neighbourPerSecond);
}

/** One problem for each given flag that the benchmark does not understand. */
export function unknownFlags({ givenFlags }: Options, bench: string, known: readonly Flag[]): readonly string[] {
  const unknown = givenFlags.filter((given) => !known.some((flag) => flag === given));
  return unknown.map((flag) => `The benchmark "${bench}" does not take --${flag}`);
}

function releaseOf(text: string, problems: string[]): Release | undefined {
  const release = RELEASES.find(({ version }) => version === text);
  if (release === undefined)
    problems.push(`--peer must be one of ${RELEASES.map(({ version }) => version).join(", ")}: it is "${text}"`);
  return release;
}

function neighbourRateOf(text: string, problems: string[]): number | undefined {
  const { min, max } = NEIGHBOUR_PER_SECOND;
  const value = Number(text);
  if (value >= min && value <= max) return value;
  problems.push(`--neighbour must be a number from ${min} to ${max}: it is "${text}"`);
  return undefined;
}

interface Flags {
  readonly values: { readonly help?: boolean; readonly open?: boolean } & {
    readonly [Name in Exclude<Flag, "open">]?: string;
  };
  readonly positionals: readonly string[];
}

function flagsOf(words: readonly string[], problems: string[]): Flags {
  try {
    return parseArgs({ args: [...words], options: FLAGS, allowPositionals: true });
  } catch (cause) {
    problems.push(cause instanceof Error ? cause.message : String(cause));
    return { values: {}, positionals: [] };
  }
}

/** wrk takes whole seconds only, and a median needs at least one round. */
function countOf(
  name: string,
  text: string,
  { problems, atLeast }: { readonly problems: string[]; readonly atLeast: number },
): number | undefined {
  const value = text.trim() === "" ? NaN : Number(text);
  if (Number.isSafeInteger(value) && value >= atLeast) return value;
  problems.push(`${name} must be a whole number of at least ${atLeast}: it is "${text}"`);
  return undefined;
}

export const options = parseOptions(process.argv.slice(2), process.env);
const problemsOfSettings: string[] = [];

/** All mistakes in the given options. */
export function mistakes(): readonly string[] {
  return [...options.problems, ...problemsOfSettings];
}

/** A number that one benchmark reads from the environment, as its summary describes. */
export function setting(name: string, fallback: number, atLeast = 1): number {
  const text = process.env[name];
  if (text === undefined) return fallback;
  return countOf(name, text, { problems: problemsOfSettings, atLeast }) ?? fallback;
}

/** Some of `all`, separated by commas. */
export function choice(name: string, all: readonly string[]): readonly string[] {
  const chosen = process.env[name]?.split(",") ?? all;
  const unknown = chosen.filter((one) => !all.includes(one));
  if (unknown.length > 0) {
    problemsOfSettings.push(`${name} takes ${all.join(",")}, or some of them: it has "${unknown.join(",")}"`);
  }
  return chosen;
}

/** Number of rounds: `--rounds`, else ROUNDS, else the benchmark's own. */
export function rounds(fallback = 5): number {
  return options.rounds ?? fallback;
}

/** Seconds of one load: `--seconds`, else SECONDS, else the benchmark's own. */
export function seconds(fallback = 3): number {
  return options.seconds ?? fallback;
}

/** Seconds of load before the first figure, until the hot paths are compiled. A server spends most of its life warm. */
export function warmUp(fallback = 45): number {
  return options.warmUp ?? fallback;
}
