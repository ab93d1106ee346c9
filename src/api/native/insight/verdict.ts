import {
  freeSpaceAdvice,
  goneSince,
  isUnreachable,
  isWorking,
  leadingSince,
  type ServerContext,
  type ServicesNow,
} from "../../../app/index.ts";
import { parseMemberKey, type MemberKey } from "../../../base/index.ts";
import { failureTolerance } from "../../../cluster/index.ts";
import { clockItems } from "./clock-problems.ts";
import { servicesVerdict, type Verdict } from "./services-sentence.ts";

/**
 * What people are woken for: services, then servers. The page, its title and icon, and `konsul cluster status` say it.
 * `services`: undefined if the client may not know of them.
 */
export function verdictOf(context: ServerContext, services: ServicesNow | undefined): Verdict {
  const stopped = standstill(context);
  if (stopped !== undefined) return stopped;
  const servers = withClocks(context, serversVerdict(context));
  if (services === undefined || services.count === 0) return servers;
  const all = services.count === 1 ? "The service works" : `All ${services.count} services work`;
  const isAlone = context.replica.status().core.membership.voters.length === 1;
  const found = servicesVerdict(services, isAlone ? "" : servers.text);
  if (found !== undefined) return found;
  const silent = machinesVerdict(context);
  if (silent !== undefined) return { ...silent, text: `${silent.text} ${all}. ${servers.text}` };
  return servers.level === "ok"
    ? { ...servers, title: all, short: all.replace(/ \d+/, "") }
    : { ...servers, text: `${servers.text} ${all}.` };
}

/** Machines that give no sign of life. Undefined: none is silent. */
function machinesVerdict({ machines }: ServerContext): Verdict | undefined {
  const { held, critical } = machines.silent();
  const count = held.length > 0 ? held.length : critical.length;
  if (count === 0) return undefined;
  const [who, are] = count === 1 ? ["1 machine", "is"] : [`${count} machines`, "are"];
  const short = `${who} ${are} silent`;
  return held.length > 0
    ? {
        level: "critical",
        title: `${who} fell silent at once`,
        short,
        text: "What runs there stays in the lists for some minutes, in case it is only a network.",
        since: undefined,
      }
    : { level: "warning", title: short, short, text: "What ran there counts as critical.", since: undefined };
}

/** Nothing can be written, or this server does not know how the others are. What it knows of services may be old. */
function standstill(context: ServerContext): Verdict | undefined {
  const { datacenter: name } = context;
  const status = context.replica.status();
  const { core } = status;
  const { voters } = core.membership;
  const quorum = Math.floor(voters.length / 2) + 1;
  if (core.leader === undefined) {
    return {
      level: "critical",
      title: `${name} has no leader and takes no writes`,
      short: "No leader, no writes",
      text: `${quorum} of ${voters.length} voters must agree on one. Reads go on and may be old.`,
      since: undefined,
    };
  }
  const leader = parseMemberKey(core.leader).id;
  const since = leadingSince(context);
  if (core.role !== "leader") {
    const releaseOf = (key: MemberKey | undefined): number =>
      key === undefined ? 0 : (core.membership.members.get(key)?.commandVersion ?? 0);
    if (releaseOf(core.leader) < releaseOf(status.self)) {
      return {
        level: "unknown",
        title: `${name} is being upgraded`,
        short: "An upgrade is under way",
        text: `${leader} leads with an older release, which does not tell how the servers are. Upgrade it, too.`,
        since,
      };
    }
    return {
      level: "unknown",
      title: `The leader of ${name} does not answer`,
      short: "The leader does not answer",
      text: "This server cannot say how the others are.",
      since,
    };
  }
  if (voters.filter(context.hasFullDisk).length <= voters.length - quorum) return undefined;
  const text = `${quorum} of ${voters.length} servers must have space on their disks. ${whatWorks(context, voters.length - quorum)}`;
  return { level: "critical", title: `${name} takes no more data`, short: "Disk full, no more data", text, since };
}

/** On the leader, while a majority has full disks. `tolerance`: how many voters a write can do without. */
function whatWorks({ replica, fullDisks }: ServerContext, tolerance: number): string {
  const { core, self } = replica.status();
  const toFree = (key: MemberKey): number => fullDisks.bytesToFree(key);
  const exhausted = core.membership.voters.filter((key) => toFree(key) > 0);
  if (exhausted.length <= tolerance && !exhausted.includes(self)) return "Reads and deletes go on.";
  const amount = freeSpaceAdvice(Math.max(...exhausted.map(toFree)));
  const names = exhausted.map((key) => parseMemberKey(key).id).join(", ");
  return `Reads continue. Deletes are rejected, too: first free ${amount} on ${names}.`;
}

/** Servers whose clocks differ are not reported as healthy. */
function withClocks(context: ServerContext, servers: Verdict): Verdict {
  const [problem] = servers.level === "ok" ? clockItems(context) : [];
  return problem === undefined
    ? servers
    : { ...servers, level: "warning", title: problem.title, short: "Clocks differ" };
}

/** As the leader sees them. */
function serversVerdict(context: ServerContext): Verdict {
  const { datacenter: name, health } = context;
  const status = context.replica.status();
  const { core } = status;
  const { voters } = core.membership;
  if (voters.length === 1) {
    const text = "The cluster has 1 server. When that server stops, the cluster stops.";
    return { level: "ok", title: `${name} is healthy`, short: "Healthy", text, since: undefined };
  }
  const working = voters.filter((key) => isWorking(context, status, key)).length;
  const silentKeys = voters.filter((key) => isUnreachable(context, status, key));
  const silent = silentKeys.map((key) => parseMemberKey(key).id);
  const first = Math.min(...silentKeys.map((key) => goneSince(context.replica, key) ?? Infinity));
  const since = Number.isFinite(first) ? first : undefined;
  const when = since === undefined ? "" : "Since {since}. ";
  const who = `${silent.length > 2 ? `${silent.length} servers` : silent.join(" and ")} ${silent.length === 1 ? "is" : "are"} silent`;
  const more = failureTolerance(core, (key) => isWorking(context, status, key));
  const servers = `${more} more server${more === 1 ? "" : "s"}`;
  if (more === 0) {
    const text = `${when}${silent.length === 0 ? "" : `${who}. `}${working} of ${voters.length} servers work.`;
    return { level: "critical", title: `One more loss stops ${name}`, short: "One more loss stops it", text, since };
  }
  if (silent.length > 0) {
    return { level: "warning", title: who, short: who, text: `${when}${servers} may fail.`, since };
  }
  const late = core.peers.filter(
    (one) => voters.includes(one.key) && core.lastIndex - one.match > health.lagEntriesMax,
  );
  const text =
    late.length === 0
      ? `All ${voters.length} servers keep up, so ${more} may fail.`
      : `${late.length} of ${voters.length} servers ${late.length === 1 ? "is" : "are"} behind, and ${more} may fail.`;
  const level = working === voters.length ? "ok" : "warning";
  return { level, title: `${name} can lose ${servers}`, short: `Can lose ${servers}`, text, since };
}
