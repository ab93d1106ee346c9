import {
  freeSpaceAdvice,
  isQuorumStalled,
  isUnreachable,
  leadingSince,
  QUORUM_LOSS_ADVICE,
  quorumHealth,
  serverLabel,
  unreachableSince,
  type HealthReport,
  type ServerContext,
} from "../../../app/index.ts";
import { parseMemberKey, type MemberKey } from "../../../base/index.ts";
import { distrustedIds, needsRecovery } from "../../../cluster/index.ts";
import { clusterItems } from "./cluster-items.ts";
import { firstFailure } from "./machine-items.ts";
import { maintenanceSentence, servicesByState, servicesVerdict, type Verdict } from "./services-verdict.ts";

/**
 * The cluster status: a quorum that is lost or at risk first, then services, machines and servers. The web UI and
 * `konsul cluster status` show it. `services` covers those that the caller may read; `seesAll`: these are all.
 */
export function verdictOf(context: ServerContext, services: HealthReport, seesAll: boolean): Verdict {
  const stopped = outageVerdict(context);
  if (stopped !== undefined) return { ...stopped, ...(stopped.level === "critical" ? { quorum_at_risk: true } : {}) };
  const { timelessText, ...ofVoters } = serversVerdict(context);
  const servers = withWarnings(context, ofVoters);
  const isAlone = context.replica.status().core.membership.voters.length === 1;
  const found = servicesVerdict(services, isAlone ? "" : timelessText);
  const { down, hurt, unavailable } = servicesByState(services);
  const isServing = down.length + hurt.length + unavailable.length === 0;
  if (servers.level === "critical" || (servers.level === "warning" && found !== undefined && isServing))
    return { ...servers, text: sentences(servers.text, ...belowServers(context, services, seesAll)) };
  if (found !== undefined) return found;
  const passing = services.names.length === 0 ? undefined : passingVerdict(services, seesAll);
  const [all, maintenance] = [passing === undefined ? "" : `${passing.title}.`, maintenanceSentence(services)];
  const machines = machinesVerdict(context);
  if (machines !== undefined) return { ...machines, text: sentences(machines.text, all, maintenance, timelessText) };
  if (servers.level !== "ok") return { ...servers, text: sentences(maintenance, servers.text, all) };
  const onlyServers = { title: `The servers of ${context.datacenter} are healthy`, short: "Servers healthy" };
  const ofServices = passing && { ...passing, services_healthy: true as const };
  return { ...servers, ...(ofServices ?? (seesAll ? {} : onlyServers)), text: sentences(maintenance, servers.text) };
}

/** The sentences about services and machines under a headline about the servers. */
function belowServers(context: ServerContext, services: HealthReport, seesAll: boolean): readonly string[] {
  const ofServices =
    servicesVerdict(services, "") ?? (services.names.length === 0 ? undefined : passingVerdict(services, seesAll));
  const titles = [ofServices, machinesVerdict(context)].flatMap((one) => (one === undefined ? [] : [`${one.title}.`]));
  return [...titles, maintenanceSentence(services)];
}

function sentences(...all: readonly string[]): string {
  return all.filter((one) => one !== "").join(" ");
}

/**
 * The status for a caller without `STATUS_READ`. Of servers and machines, it says only what the readiness probe does:
 * whether there is a leader.
 */
export function restrictedVerdictOf(context: ServerContext, services: HealthReport, seesAll: boolean): Verdict {
  const { datacenter: name, replica } = context;
  const { core } = replica.status();
  const stale = { text: readsSentence(context), since: undefined };
  if (core.leader === undefined)
    return {
      level: "critical",
      title: `${name} has no leader and rejects writes`,
      short: "No leader, no writes",
      ...stale,
    };
  if (core.role !== "leader")
    return {
      level: "unknown",
      title: `The leader of ${name} is not responding`,
      short: "Leader not responding",
      ...stale,
    };
  const hidden =
    context.access.isStatusForAdmins === true
      ? "The state of the servers needs cluster:admin."
      : "The state of the servers and their backups needs cluster:read.";
  const text = sentences(maintenanceSentence(services), hidden);
  const headline =
    services.names.length === 0
      ? { title: `${name} has a leader`, short: "Has a leader" }
      : passingVerdict(services, seesAll);
  return servicesVerdict(services, hidden) ?? { level: "ok", ...headline, text, since: undefined };
}

/** Which reads this server serves while it lacks a leader. With ACLs, it cannot judge tokens for long. */
function readsSentence({ access, replica }: ServerContext): string {
  const { hasLeader, ageMs } = replica.freshness();
  if (!access.isEnabled || hasLeader) return "Reads continue, but may be stale.";
  if (replica.hasCaughtUp() && ageMs <= access.staleMsMax)
    return "Reads may be stale, and after acl.max_stale they need a management token.";
  return "This server rejects reads too, except with a management token.";
}

function labelOf({ replica }: ServerContext, key: MemberKey): string {
  return serverLabel(replica.status().core.membership, parseMemberKey(key).id);
}

function passingVerdict(
  { names: { length }, states }: HealthReport,
  seesAll: boolean,
): Pick<Verdict, "title" | "short"> {
  // Some instances may be in maintenance.
  const state = states.length === 0 ? "healthy" : "available";
  if (!seesAll) {
    const title = `${length} readable service${length === 1 ? "" : "s"} ${state}`;
    return { title, short: title };
  }
  const title = length === 1 ? `1 service ${state}` : `All ${length} services are ${state}`;
  return { title, short: `Services ${state}` };
}

/** Undefined: no machine is unreachable. */
function machinesVerdict({ machines, replica, insight }: ServerContext): Verdict | undefined {
  const { held, critical } = machines.silent();
  const count = held.length > 0 ? held.length : critical.length;
  if (count === 0) return undefined;
  const who = `${count} machine${count === 1 ? "" : "s"}`;
  if (held.length > 0) {
    const text = "Their instances keep their status for some minutes, in case only the network has failed.";
    return {
      level: "critical",
      title: `Suspected partition: ${who} disconnected`,
      short: "Suspected partition",
      text,
      since: undefined,
    };
  }
  const title = `${who} unreachable`;
  const since = firstFailure({ replica, insight }, critical);
  return { level: "warning", title, short: title, text: since === undefined ? "" : "Since {since}.", since };
}

/**
 * Writes are impossible, or this server cannot know the state of the others. What it knows of services may be stale.
 */
function outageVerdict(context: ServerContext): Verdict | undefined {
  const { datacenter: name } = context;
  const status = context.replica.status();
  const { core } = status;
  const { voters } = core.membership;
  const quorum = Math.floor(voters.length / 2) + 1;
  if (needsRecovery(core)) {
    return {
      level: "critical",
      title: `${name} has lost its quorum and rejects writes`,
      short: "Recovery needed",
      text: `Rolled back, or with a failed disk: ${distrustedIds(core)
        .map((id) => serverLabel(core.membership, id))
        .join(", ")}. The cluster needs konsul recover.`,
      since: undefined,
    };
  }
  const stalled = voters.filter((key) => context.stalls.of(key) !== undefined && !context.hasFullDisk(key));
  if (stalled.length > 0 && isQuorumStalled(context, status)) {
    const text = `Check the disk of ${stalled.map((key) => labelOf(context, key)).join(" and of ")}. ${readsSentence(context)}`;
    return { level: "critical", title: `${name} cannot store writes`, short: "Writes stalled", text, since: undefined };
  }
  if (core.leader === undefined) {
    const isLost = voters.filter((key) => !isUnreachable(context, status, key)).length < quorum;
    const advice = isLost ? `To continue, ${QUORUM_LOSS_ADVICE}.` : "";
    return {
      level: "critical",
      title: `${name} has no leader and rejects writes`,
      short: "No leader, no writes",
      text: sentences(`${quorum} of ${voters.length} voters are needed to elect one.`, readsSentence(context), advice),
      since: undefined,
    };
  }
  const since = leadingSince(context);
  if (core.role !== "leader") {
    return {
      level: "unknown",
      title: `The leader of ${name} is not responding`,
      short: "Leader not responding",
      text: "The health of the other servers is unknown.",
      since,
    };
  }
  if (voters.filter(context.hasFullDisk).length <= voters.length - quorum) return undefined;
  const text = `${quorum} of ${voters.length} servers need free disk space. ${remainingService(context, voters.length - quorum)}`;
  return { level: "critical", title: `${name} is out of disk space`, short: "Disk full", text, since };
}

/** What still works while a majority has full disks. `tolerance`: how many voters a write can do without. */
function remainingService(context: ServerContext, tolerance: number): string {
  const { replica, fullDisks } = context;
  const { core, self } = replica.status();
  const toFree = (key: MemberKey): number => fullDisks.bytesToFree(key);
  const exhausted = core.membership.voters.filter((key) => toFree(key) > 0);
  if (exhausted.length <= tolerance && !exhausted.includes(self)) return "Reads and deletes continue.";
  const amount = freeSpaceAdvice(Math.max(...exhausted.map(toFree)));
  const names = exhausted.map((key) => labelOf(context, key)).join(", ");
  return `Reads continue. Deletes are rejected, too: first free ${amount} on ${names}.`;
}

/** The problems that cost no voter, but with which the servers are not called healthy, and their short titles. */
const SHORT_TITLES: Readonly<Record<string, string>> = {
  clock_wrong: "Clocks differ",
  clocks_disagree: "Clocks differ",
  address_lost: "Address lost",
  link_broken: "Link broken",
  disk_stalled: "Disk stalled",
  server_behind: "Server behind",
  server_stalled: "Server stalled",
  watches_full: "Out of watches",
};

function withWarnings(context: ServerContext, servers: Verdict): Verdict {
  if (context.comparison.differences().length > 0) {
    const title = `The servers of ${context.datacenter} have different data`;
    return { ...servers, level: "critical", title, short: "Data differs" };
  }
  for (const { kind, level, title } of servers.level === "ok" ? clusterItems(context) : []) {
    const short = kind === "state_full" && level === "critical" ? "Out of capacity" : SHORT_TITLES[kind];
    if (short !== undefined) return { ...servers, level: "warning", title, short };
  }
  return servers;
}

/** As the leader sees them. A verdict has one time, so under another headline they are described by `timelessText`. */
function serversVerdict(context: ServerContext): Verdict & { readonly timelessText: string } {
  const { datacenter: name, health } = context;
  const status = context.replica.status();
  const { core } = status;
  const { voters } = core.membership;
  if (voters.length === 1) {
    const text = "The cluster has 1 server. If it stops, the cluster stops.";
    return { level: "ok", title: `${name} is healthy`, short: "Healthy", text, timelessText: text, since: undefined };
  }
  const { healthyVoters: working, failureTolerance: tolerance } = quorumHealth(context, status);
  const unreachableKeys = voters.filter((key) => isUnreachable(context, status, key));
  const unreachable = unreachableKeys.map((key) => labelOf(context, key));
  const first = Math.min(...unreachableKeys.map((key) => unreachableSince(context, key) ?? Infinity));
  const since = Number.isFinite(first) ? first : undefined;

  const isOne = unreachable.length === 1;
  const who =
    unreachable.length > 2 ? `${unreachable.length} servers` : `Server${isOne ? "" : "s"} ${unreachable.join(" and ")}`;
  const lost = unreachable.length === 0 ? "" : `${who} ${isOne ? "is" : "are"} unreachable`;
  const late = core.peers.filter(
    (one) =>
      voters.includes(one.key) &&
      !unreachableKeys.includes(one.key) &&
      core.lastIndex - one.match > health.lagEntriesMax,
  );
  const figures = `${working} of ${voters.length} servers healthy${late.length > 0 ? `, ${late.length} lagging` : ""}; failure tolerance ${tolerance}.`;

  const text = lost === "" ? figures : `${lost}${since === undefined ? "" : " since {since}"}. ${figures}`;
  if (tolerance === 0)
    return {
      level: "critical",
      title: `One more server failure stops ${name}`,
      short: "Failure tolerance 0",
      quorum_at_risk: true,
      text,
      timelessText: lost === "" ? figures : `${lost}. ${figures}`,
      since,
    };
  if (working === voters.length && lost === "")
    return { level: "ok", title: `${name} is healthy`, short: "Healthy", text, timelessText: text, since };
  const title = lost === "" ? `${name} has unhealthy servers` : lost;
  return {
    level: "warning",
    title,
    short: lost === "" ? "Unhealthy servers" : lost,
    text: lost === "" || since === undefined ? figures : `Since {since}. ${figures}`,
    timelessText: figures,
    since,
  };
}
