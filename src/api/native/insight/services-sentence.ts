import type { Cause, ServiceLevel, ServicesNow } from "../../../app/index.ts";

export type Level = "ok" | "warning" | "critical" | "unknown";

/** The whole cluster in one sentence. */
export interface Verdict {
  readonly level: Level;
  readonly title: string;
  readonly short: string;
  /** `{since}` stands for the time. */
  readonly text: string;
  readonly since: number | undefined;
  /** Names that users chose, as they stand in the title. */
  readonly names?: readonly string[];
}

const VERBS: Readonly<Record<ServiceLevel, readonly [one: string, many: string]>> = {
  down: ["is down", "are down"],
  hurt: ["is hurt", "are hurt"],
  warning: ["warns", "warn"],
  maintenance: ["is in maintenance", "are in maintenance"],
};

function does(level: ServiceLevel, count: number): string {
  return VERBS[level][count === 1 ? 0 : 1];
}

/** So many services are named, more are counted. */
const NAMED_MAX = 2;

interface Part {
  readonly level: ServiceLevel;
  readonly names: readonly string[];
}

/** What is wrong with the services. Undefined: nothing is. `servers`: a sentence about them. */
export function servicesVerdict(services: ServicesNow, servers: string): Verdict | undefined {
  const [down, hurt, warning] = (["down", "hurt", "warning"] as const).map((level) => partOf(services, level));
  const failing = [down, hurt].filter((part) => part !== undefined);
  const parts = failing.length > 0 ? failing : warning === undefined ? [] : [warning];
  const names = parts.flatMap((part) => part.names);
  if (names.length === 0) return undefined;
  const outage = services.outages.find((one) => names.every((name) => one.names.has(name)));
  const back = (outage?.names.size ?? 0) - names.length;
  const why =
    outage === undefined ? restText(services, parts) : `${back > 0 ? "" : "Since {since}. "}${reason(outage.cause)}`;
  return {
    level: down === undefined ? "warning" : "critical",
    title: titleOf(parts, back > 0),
    short: parts
      .map(({ level, names: { length } }) => `${length} ${does(level, length).replace(/^(is|are) /, "")}`)
      .join(", "),
    text: `${back > 0 ? `${back} of ${names.length + back} work again. ` : ""}${why} ${servers}`.trim(),
    since: outage?.since,
    names: names.length <= NAMED_MAX ? names : [],
  };
}

function partOf({ levels }: ServicesNow, level: ServiceLevel): Part | undefined {
  const names = [...levels].flatMap(([name, one]) => (one === level ? [name] : []));
  return names.length === 0 ? undefined : { level, names };
}

function titleOf(parts: readonly Part[], isBetter: boolean): string {
  const isNamed = parts.flatMap(({ names }) => names).length <= NAMED_MAX;
  const clauses = parts.map(({ level, names }, place) => {
    const counted = place > 0 ? String(names.length) : `${names.length} service${names.length === 1 ? "" : "s"}`;
    const verb = does(level, names.length);
    return `${isNamed ? names.join(" and ") : counted} ${isBetter && place === 0 ? verb.replace(" ", " still ") : verb}`;
  });
  return clauses.join(", ");
}

/** How the services are that the title does not tell of. */
function restText(services: ServicesNow, told: readonly Part[]): string {
  const working = services.count - services.levels.size;
  const others = (["warning", "maintenance"] as const).flatMap((level) => {
    const count = told.some((part) => part.level === level) ? 0 : (partOf(services, level)?.names.length ?? 0);
    return count === 0 ? [] : [`${count} ${does(level, count)}`];
  });
  const all = working > 0 ? [`${working} other${working === 1 ? " works" : "s work"}`, ...others] : others;
  return all.length === 0 ? "" : `${all.join(", ")}.`;
}

function reason({ kind, name }: Cause): string {
  if (kind === "address") return `All of them wait for ${name}.`;
  return kind === "machine" ? `Their machine ${name} is silent.` : `Their checks say the same: ${name}.`;
}
