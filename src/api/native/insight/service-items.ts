import {
  firstLine,
  isDrained,
  oldestFirst,
  type CurrentFailure,
  type HealthReport,
  type ServiceState,
} from "../../../app/index.ts";
import { SERF_HEALTH } from "../../../fsm/index.ts";
import type { ClusterDates } from "../../../app/index.ts";
import { nameList, type AttentionItem } from "./attention-item.ts";

const SERVICES_MAX = 100;

/**
 * An item for each failing service, the worst first, and then by their start. If some of its failures belong to no incident, the item reports
 * those, with their own start.
 */
export function serviceItems(dates: ClusterDates, { states, incidents }: HealthReport): readonly AttentionItem[] {
  const grouped = new Set(incidents.flatMap(({ failures }) => failures));
  const failing = states
    .filter((state): state is typeof state & { level: AttentionItem["state"] } => state.level !== "maintenance")
    .map((state) => {
      const own = state.failures.filter((failure) => !grouped.has(failure));
      return { state, own, first: (own.length > 0 ? own : state.failures).toSorted(currentFirst)[0] };
    });
  // A large incident must not crowd out the services that it does not explain.
  const rank = ({ state, own }: (typeof failing)[number]): number => Number(state.level !== "down" && own.length === 0);
  const kept = new Set(failing.toSorted((a, b) => rank(a) - rank(b)).slice(0, SERVICES_MAX));
  const levels = [...new Set(states.map(({ level }) => level))];
  return failing
    .filter((one) => kept.has(one))
    .toSorted((a, b) => levels.indexOf(a.state.level) - levels.indexOf(b.state.level) || startOf(a) - startOf(b))
    .map(({ state, own, first }) => {
      const { name, level, failures } = state;
      const lostAt = first?.check === SERF_HEALTH ? undefined : first?.nodeLostAt;
      const isMixed = own.length > 0 && own.length < failures.length;
      const reason = first === undefined ? "" : reasonText(first) + hostsText(failures);
      return {
        kind: "service",
        level: level === "warning" ? "warning" : "critical",
        subject: { service: name },
        since: first && dates.dateOf(startOf({ state, own })),
        stale_since: lostAt === undefined ? undefined : dates.dateOf(lostAt),
        title: isMixed ? `${name}: ${ownText(own)}` : titleOf(state),
        text: isMixed
          ? `${reason} The service is ${STATES[level]}: ${othersText(failures.filter((one) => grouped.has(one)))}.`
          : reason,
        command: null,
        state: level,
        in_incident: own.length === 0,
      };
    });
}

/** The reason is taken from a check that still runs, if there is one. */
function currentFirst(a: CurrentFailure, b: CurrentFailure): number {
  return Number(a.nodeLostAt !== undefined) - Number(b.nodeLostAt !== undefined) || oldestFirst(a, b);
}

function startOf({ state, own }: { readonly state: ServiceState; readonly own: readonly CurrentFailure[] }): number {
  return (own.length > 0 ? own : state.failures).reduce((start, { from }) => Math.min(start, from), Infinity);
}

const STATES = { down: "down", hurt: "degraded", warning: "usable", maintenance: "in maintenance" } as const;

function ownText(own: readonly CurrentFailure[]): string {
  return own.length === 1 ? `instance ${own[0]?.instance ?? ""} is critical` : `${own.length} instances are critical`;
}

function othersText(inIncidents: readonly CurrentFailure[]): string {
  const nodes = [...new Set(inIncidents.filter(({ check }) => check === SERF_HEALTH).map(({ node }) => node))];
  if (nodes.length === 0) return "other instances fail for a cause that is listed separately";
  return `it is also on the unreachable node${nodes.length === 1 ? "" : "s"} ${nameList(nodes)}`;
}

function titleOf({ name, level, counts, instances }: ServiceState): string {
  const count = counts.critical || counts.warning;
  const which =
    instances === 1 ? "its instance" : `${count === instances ? "all" : `${count} of`} ${instances} instances`;
  const others = counts.maintenance > 0 ? `, ${counts.maintenance} in maintenance` : "";
  if (level === "warning") return `${name}: ${which} ${count === 1 ? "has" : "have"} a warning${others}`;
  return `${name} is ${STATES[level]}: ${which} ${count === 1 ? "is" : "are"} critical${others}`;
}

/** Checks without a name of their own. */
const UNNAMED = new Set(["", "reported", "ttl"]);

function reasonText({ check, checkName: name, node, output }: CurrentFailure): string {
  if (check === SERF_HEALTH) return `Node ${node} is unreachable.`;
  const line = firstLine(output).replace(/[.:]\s*$/, "");
  if (line === "") return `${UNNAMED.has(name) ? "The check" : name} has no output.`;
  return UNNAMED.has(name) ? `${line}.` : `${name}: ${line}.`;
}

/** The reason is that of one instance, and the output of a dead watch's report does not name its host. */
function hostsText(failures: readonly CurrentFailure[]): string {
  const hosts = failures.filter(({ isReport }) => isReport).map(({ instance }) => instance.replace(/@.*/, ""));
  return hosts.length === 0 ? "" : ` Affected hosts: ${nameList(hosts.toSorted())}.`;
}

/** Services that have no usable instance because of a maintenance: by node, or else one by one. */
export function maintenanceItems(dates: ClusterDates, { states, maintenance }: HealthReport): readonly AttentionItem[] {
  const common = { level: "warning", command: null } as const;
  const ofNodes = maintenance
    .filter(({ services }) => services.length > 0)
    .map(({ name, reason, since, services }): AttentionItem => ({
      ...common,
      kind: "machine_maintenance",
      subject: { machine: name },
      since,
      title: `Node ${name} is in maintenance`,
      text: `${reasonSentence(reason)}No usable instance: ${nameList(services, 20)}.`,
    }));
  const named = new Set(maintenance.flatMap(({ services }) => services));
  const ofServices = states
    .filter(({ name, level, counts }) => level === "maintenance" && isDrained(counts) && !named.has(name))
    .map(({ name, failures }): AttentionItem => {
      // The service became unavailable when its last instance did.
      const last = failures.toSorted(oldestFirst).at(-1);
      return {
        ...common,
        kind: "service_maintenance",
        subject: { service: name },
        since: last && dates.dateOf(last.from),
        title: `${name} has no usable instance`,
        text:
          last?.isReturning === true
            ? `The maintenance of ${last.instance} has ended, and its checks have not passed yet.`
            : `${reasonSentence(last?.output ?? "")}All its instances are in maintenance.`,
      };
    });
  return [...ofNodes, ...ofServices].slice(0, SERVICES_MAX);
}

function reasonSentence(reason: string): string {
  return reason === "" ? "" : `Reason: ${firstLine(reason).replace(/\.$/, "")}. `;
}
