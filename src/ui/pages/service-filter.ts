import type { Service } from "../api/services.ts";
import { filterText, to } from "../router.ts";

export const STATE_LABELS: Readonly<Record<string, string>> = {
  down: "Down",
  hurt: "Degraded",
  warning: "Warning",
  maintenance: "Maintenance",
  passing: "Healthy",
};

interface Words {
  /** The states of a whole service, such as that of `status:down`. No instance has one. */
  readonly states: readonly string[];
  /** The other words, all of which one instance must match. */
  readonly ofInstance: string;
}

const STATE_WORD = /^status:(down|hurt|degraded|healthy)$/i;

export function wordsOf(filter: string): Words {
  const words = filter.split(/\s+/);
  return {
    states: words.flatMap((word) => STATE_WORD.exec(word)?.[1]?.toLowerCase() ?? []),
    ofInstance: words.filter((word) => !STATE_WORD.test(word)).join(" "),
  };
}

/** `found`: the services that have a matching instance. All instances match if the service's name has every word. */
export function serviceFilter(
  { states, ofInstance }: Words,
  found: ReadonlySet<string> | undefined,
): (service: Pick<Service, "name" | "state">) => boolean {
  const parts = ofInstance.toLowerCase().split(" ");
  return ({ name, state }) =>
    states.every((one) => one === state || one === STATE_LABELS[state]?.toLowerCase()) &&
    (found?.has(name) === true || parts.every((part) => name.toLowerCase().includes(part)));
}

/** The URL of a service's page, with the current filter on its instances. */
export function filteredService(name: string): string {
  return to("service", { name, q: wordsOf(filterText.value).ofInstance });
}
