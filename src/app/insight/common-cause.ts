import { SERF_HEALTH, type CheckRow } from "../../fsm/index.ts";
import { firstLine } from "./condition.ts";

/** `machine`: it is silent. `address`: the outputs of the checks name it. `text`: the checks say the same. */
export interface Cause {
  readonly kind: "machine" | "address" | "text";
  readonly name: string;
}

interface Failure {
  readonly machine: string;
  readonly check: Pick<CheckRow, "id" | "output" | "statusAt">;
}

/** A service that fails, with some of the checks that say why. */
interface Failing {
  readonly failures: readonly Failure[];
}

/** Services that fail for one reason. */
export interface Group<Service> {
  readonly cause: Cause;
  readonly services: readonly Service[];
}

/** Fewer may fail together by chance. */
const SERVICES_MIN = 3;
const WITHIN_MS = 120_000;
const GROUPS_MAX = 20;

/** An address with a port, or an IPv4 address alone. */
const ADDRESS =
  /(?<![\w.-])(?:\d{1,3}(?:\.\d{1,3}){3}(?::\d{1,5})?|\[[\da-f:]+\]:\d{1,5}|[a-z\d-]+(?:\.[a-z\d-]+)+:\d{1,5})(?![\w-])/gi;

/** What the output of a check may have in common with others. */
const SIGNS: Readonly<Record<Cause["kind"], (failure: Failure) => readonly string[]>> = {
  machine: ({ check, machine }) => (check.id === SERF_HEALTH ? [machine] : []),
  address: ({ check }) => check.output.slice(0, 4096).match(ADDRESS) ?? [],
  text: ({ check }) => {
    const line = firstLine(check.output).replaceAll(/\d+/g, "0").trim();
    return line === "" ? [] : [line];
  },
};

export function keyOf({ kind, name }: Cause): string {
  return `${kind} ${name}`;
}

/**
 * Finds the services that fail for one reason: at least three that failed within two minutes. A reason that is `known`
 * already needs only one.
 */
export function groupByCause<Service extends Failing>(
  failing: readonly Service[],
  known: ReadonlySet<string>,
): { readonly groups: readonly Group<Service>[]; readonly others: readonly Service[] } {
  const groups: Group<Service>[] = [];
  let others = failing;
  for (const kind of ["machine", "address", "text"] as const) {
    while (groups.length < GROUPS_MAX) {
      const found = largest(kind, others, known);
      if (found === undefined) break;
      groups.push(found);
      const taken = new Set(found.services);
      others = others.filter((one) => !taken.has(one));
    }
  }
  return { groups, others };
}

function largest<Service extends Failing>(
  kind: Cause["kind"],
  failing: readonly Service[],
  known: ReadonlySet<string>,
): Group<Service> | undefined {
  const bySign = new Map<string, Map<Service, number>>();
  for (const service of failing) {
    for (const failure of service.failures) {
      for (const sign of SIGNS[kind](failure)) {
        const services = bySign.get(sign) ?? new Map<Service, number>();
        bySign.set(sign, services);
        services.set(service, Math.min(services.get(service) ?? Infinity, failure.check.statusAt));
      }
    }
  }
  let best: Group<Service> | undefined;
  for (const [name, times] of bySign) {
    const cause = { kind, name };
    const services = known.has(keyOf(cause)) ? [...times.keys()] : failedTogether(times);
    if (services.length > (best?.services.length ?? 0)) best = { cause, services };
  }
  return best;
}

/** Those that failed with or after the first three within two minutes. */
function failedTogether<Service>(times: ReadonlyMap<Service, number>): readonly Service[] {
  if (times.size < SERVICES_MIN) return [];
  const sorted = [...times].toSorted(([, a], [, b]) => a - b);
  const first = sorted.findIndex(
    ([, at], place) => (sorted[place + SERVICES_MIN - 1]?.[1] ?? Infinity) - at <= WITHIN_MS,
  );
  return first === -1 ? [] : sorted.slice(first).map(([service]) => service);
}
