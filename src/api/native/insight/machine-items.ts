import type { ServerContext } from "../../../app/index.ts";
import type { Item } from "./item.ts";

/** Names in one item. */
const NAMES_MAX = 5;

/** What is wrong with one machine, and with several. */
const TITLES: Readonly<Record<string, readonly [one: string, more: string]>> = {
  machine_name_taken: ["has a name that another machine has", "have names that other machines have"],
  machine_not_listed: ["is not in the registry", "are not in the registry"],
  machine_not_synced: ["has services that the cluster does not take", "have services that the cluster does not take"],
  machine_too_old: [
    "cannot read what the servers send, and asks them for everything",
    "cannot read what the servers send, and ask them for everything",
  ],
};
const OTHER = ["reports a problem", "report a problem"] as const;

const HIDDEN = "the log of the agent names the services and the cause.";

/** Machines that do not answer, and those that cannot do their part. `seesServices`: the client may read all of them. */
export function* machineItems(
  { machines }: Pick<ServerContext, "machines">,
  seesServices: boolean,
): IterableIterator<Item> {
  const { held, critical: dead } = machines.silent();
  if (held.length > 0) {
    yield {
      kind: "machines_held",
      level: "critical",
      subject: {},
      since: undefined,
      title: `${counted(held)} silent at once`,
      text: `They are taken for cut off, and what runs there counts as before: ${list(held)}. Look at the network between them and the servers.`,
      command: "konsul machine list",
    };
  }
  if (dead.length > 0) {
    yield {
      kind: "machine_silent",
      level: "warning",
      subject: {},
      since: undefined,
      title: `${counted(dead)} silent`,
      text: `All that runs there counts as critical: ${list(dead)}.`,
      command: "konsul machine list",
    };
  }
  for (const [kind, found] of Map.groupBy(machines.troubles, (trouble) => trouble.kind)) {
    const names = found.map(({ name }) => name);
    const [one, more] = TITLES[kind] ?? OTHER;
    yield {
      kind,
      level: "warning",
      subject: {},
      since: undefined,
      title: names.length === 1 ? `1 machine ${one}` : `${names.length} machines ${more}`,
      text: `${list(names)}: ${kind === "machine_not_synced" && !seesServices ? HIDDEN : (found[0]?.text ?? "")}`,
      command: null,
    };
  }
}

function counted({ length }: readonly string[]): string {
  return length === 1 ? "1 machine is" : `${length} machines are`;
}

function list(names: readonly string[]): string {
  const more = names.length - NAMES_MAX;
  return [...names.slice(0, NAMES_MAX), ...(more > 0 ? [`${more} more`] : [])].join(", ");
}
