import {
  DAY_MS,
  firstLine,
  freeSpaceAdvice,
  goneSince,
  isUnreachable,
  type ServerContext,
  type ServiceState,
} from "../../../app/index.ts";
import { parseMemberKey } from "../../../base/index.ts";
import type { CheckRow } from "../../../fsm/index.ts";
import { clockItems } from "./clock-problems.ts";
import type { Item } from "./item.ts";

const SERVICES_MAX = 100;
const FULL_SHARE = 0.8;
/** With less than both, a disk is filling up: a small one may be nearly empty. */
const FREE_BYTES_MIN = 2 * 1024 ** 3;
const FREE_SHARE_MIN = 0.25;

/** Servers that are silent or late, and dangers that would soon stop the cluster. */
export function clusterItems(context: ServerContext): readonly Item[] {
  return [
    ...serverItems(context),
    ...spaceItems(context),
    ...clockItems(context),
    ...certificateItems(context),
    ...settingItems(context),
  ];
}

function* serverItems(context: ServerContext): IterableIterator<Item> {
  const { replica, health, insight } = context;
  const status = replica.status();
  const { core } = status;
  for (const [key, { id }] of core.membership.members) {
    if (context.hasFullDisk(key)) {
      const toFree = context.fullDisks.bytesToFree(key);
      yield {
        kind: "disk_full",
        level: "critical",
        subject: { server: id },
        since: undefined,
        title: `The disk of ${id} is full`,
        text:
          toFree > 0
            ? `It rejects all writes, including deletes. Free ${freeSpaceAdvice(toFree)}: it then accepts deletes again.`
            : "It takes no more data. Delete keys, or make room on it: then it goes on by itself.",
        command: "df -h",
      };
      continue;
    }
    const since = goneSince(replica, key);
    if (isUnreachable(context, status, key)) {
      yield {
        kind: "server_gone",
        level: "critical",
        subject: { server: id },
        since,
        title: `${id} does not answer`,
        text: "Start it: its disk holds everything. If it runs, look at the network between the servers.",
        command: "systemctl start konsul",
      };
      continue;
    }
    const peer = core.peers.find((one) => one.key === key);
    const behind = peer === undefined ? 0 : core.lastIndex - peer.match;
    if (behind <= health.lagEntriesMax) continue;
    yield {
      kind: "server_behind",
      level: "warning",
      subject: { server: id },
      since: insight.behindSince.get(id),
      title: `${id} is ${behind} entries behind`,
      text: "It catches up. Restart no other server until then.",
      command: null,
    };
  }
}

function* spaceItems({ replica, insight, limits, hasFullDisk }: ServerContext): IterableIterator<Item> {
  const { self } = replica.status();
  const server = parseMemberKey(self).id;
  const { freeBytes: free, sizeBytes } = insight.space() ?? { freeBytes: Infinity, sizeBytes: 0 };
  if (free < Math.min(FREE_BYTES_MIN, sizeBytes * FREE_SHARE_MIN) && !hasFullDisk(self)) {
    yield {
      kind: "disk_space",
      level: "warning",
      subject: { server },
      since: undefined,
      title: `${server} has ${Math.floor(free / 1e6)} MB left on its disk`,
      text: "Make room: a server with a full disk takes no more data.",
      command: "df -h",
    };
  }
  const share = replica.fsm.stateBytes() / limits.stateBytesMax;
  if (share < FULL_SHARE) return;
  yield {
    kind: "state_full",
    level: share >= 1 ? "critical" : "warning",
    subject: {},
    since: undefined,
    title: `The state takes ${Math.floor(share * 100)} % of its limit`,
    text: "Delete keys that are no longer needed, or raise limits.max_state_bytes on all servers. At 100 % writes are refused.",
    command: null,
  };
}

/** As early as the alert `KonsulCertificateExpiry`. */
const CERTIFICATE_MS_MIN = 14 * DAY_MS;

function* certificateItems({ certificateEnds, clock, replica }: ServerContext): IterableIterator<Item> {
  for (const { use, subject, at } of certificateEnds()) {
    const leftMs = at - clock.wall();
    if (leftMs > CERTIFICATE_MS_MIN) continue;
    const isOver = leftMs <= 0;
    yield {
      kind: "certificate_ends",
      level: leftMs < DAY_MS ? "critical" : "warning",
      subject: { server: parseMemberKey(replica.status().self).id },
      since: isOver ? at : undefined,
      title: `The certificate ${subject} of the ${use} port ${isOver ? "has ended" : "ends"} at ${new Date(at).toISOString()}`,
      text: `${use === "peer" ? "Then the servers no longer trust each other" : "Then clients no longer trust this server"}. Replace the files: no restart is needed.`,
      command: null,
    };
  }
}

function* settingItems({ unrunChecks, replica }: ServerContext): IterableIterator<Item> {
  const { count, reason } = unrunChecks();
  if (count > 0) {
    yield {
      kind: "checks_not_run",
      level: "warning",
      subject: { server: parseMemberKey(replica.status().self).id },
      since: undefined,
      title: count === 1 ? "1 check is not run" : `${count} checks are not run`,
      text: reason,
      command: null,
    };
  }
  const { membership } = replica.status().core;
  const reachable = Math.min(...[...membership.members.values()].map(({ commandVersion }) => commandVersion));
  if (reachable <= membership.clusterVersion) return;
  yield {
    kind: "upgrade_open",
    level: "warning",
    subject: {},
    since: undefined,
    title: "The upgrade is not finished",
    text: "All servers run the new release. Its new features come with the next command; there is no way back to the old release then.",
    command: "konsul cluster upgrade finalize",
  };
}

/** Services of which an instance fails, the worst first. One in maintenance was taken out on purpose. */
export function serviceItems(states: readonly ServiceState[]): readonly Item[] {
  return states
    .filter(({ level }) => level !== "maintenance")
    .slice(0, SERVICES_MAX)
    .map(({ name, level: how, failing, instances, since, failures: [failure] }) => {
      const level = how === "warning" ? "warning" : "critical";
      return {
        kind: "service",
        level,
        subject: { service: name },
        since,
        title: `${name}: ${countText(failing, instances, level)}`,
        text: failure === undefined ? "" : reasonText(failure.check),
        command: null,
        state: how,
      };
    });
}

function countText(failing: number, all: number, level: "critical" | "warning"): string {
  const [one, many] = level === "critical" ? ["is critical", "are critical"] : ["warns", "warn"];
  if (all === 1) return `its instance ${one}`;
  return `${failing === all ? `all ${all}` : `${failing} of ${all}`} instances ${failing === 1 ? one : many}`;
}

/** Checks that have no name of their own. */
const UNNAMED = new Set(["", "reported", "ttl"]);

function reasonText({ name, output }: CheckRow): string {
  const line = firstLine(output).replace(/\.$/, "");
  if (line === "") return `${UNNAMED.has(name) ? "Its check" : name} gives no reason.`;
  return UNNAMED.has(name) ? `${line}.` : `${name}: ${line}.`;
}
