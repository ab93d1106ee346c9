import {
  DAY_MS,
  freeSpaceAdvice,
  isUnreachable,
  serverLabel,
  unreachableSince,
  type ServerContext,
} from "../../../app/index.ts";
import { parseMemberKey } from "../../../base/index.ts";
import type { AttentionItem } from "./attention-item.ts";
import { clockItems } from "./clock-problems.ts";
import { distrustItems } from "./distrust-items.ts";
import { linkItems } from "./link-items.ts";

const FULL_SHARE = 0.8;
/** A disk is filling up if it is below both limits: a small one may be nearly empty. */
const FREE_BYTES_MIN = 2 * 1024 ** 3;
const FREE_SHARE_MIN = 0.25;

/** Unreachable and lagging servers, and risks that would soon stop the cluster. */
export function clusterItems(context: ServerContext): readonly AttentionItem[] {
  return [
    ...distrustItems(context),
    ...serverItems(context),
    ...linkItems(context),
    ...spaceItems(context),
    ...clockItems(context),
    ...certificateItems(context),
    ...settingItems(context),
  ];
}

function* serverItems(context: ServerContext): IterableIterator<AttentionItem> {
  const { replica, health, insight } = context;
  const status = replica.status();
  const { core } = status;
  for (const [key, { id, address }] of core.membership.members) {
    // It has an item of its own, and a restart would not help.
    if (core.distrusted.includes(key)) continue;
    const label = serverLabel(core.membership, id);
    if (context.hasFullDisk(key)) {
      const toFree = context.fullDisks.bytesToFree(key);
      yield {
        kind: "disk_full",
        level: "critical",
        subject: { server: id },
        since: undefined,
        title: `The disk of ${label} is full`,
        text:
          toFree > 0
            ? `It rejects all writes, including deletes. Free ${freeSpaceAdvice(toFree)}: it then accepts deletes again.`
            : "It rejects writes that add data. Delete keys or free disk space: it then recovers automatically.",
        command: "df -h",
      };
      continue;
    }
    const since = unreachableSince(replica, key);
    if (isUnreachable(context, status, key)) {
      yield {
        kind: "server_gone",
        level: "critical",
        subject: { server: id },
        since,
        title: `Server ${label} is unreachable`,
        text: `Restart it with its existing data directory. If it is running, check the network between the servers: its address is ${address}.`,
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
      title: `Server ${label} has a replication lag of ${behind} entries`,
      text: "Do not restart another server until it has caught up.",
      command: null,
    };
  }
}

function* spaceItems({ replica, insight, limits, hasFullDisk }: ServerContext): IterableIterator<AttentionItem> {
  const { core, self } = replica.status();
  const server = parseMemberKey(self).id;
  const { freeBytes: free, sizeBytes } = insight.space() ?? { freeBytes: Infinity, sizeBytes: 0 };
  if (free < Math.min(FREE_BYTES_MIN, sizeBytes * FREE_SHARE_MIN) && !hasFullDisk(self)) {
    yield {
      kind: "disk_space",
      level: "warning",
      subject: { server },
      since: undefined,
      title: `${serverLabel(core.membership, server)} has ${Math.floor(free / 1e6)} MB left on its disk`,
      text: "Free disk space: a server with a full disk rejects writes.",
      command: "df -h",
    };
  }
  if (replica.memory.isShort) {
    yield {
      kind: "state_full",
      level: "critical",
      subject: { server },
      since: undefined,
      title: `${serverLabel(core.membership, server)} is short of memory`,
      text: "Delete data, or give all servers more memory. A leader that is short of memory rejects writes that add data.",
      command: null,
    };
  }
  const share = replica.fsm.stateBytes() / limits.stateBytesMax;
  if (share < FULL_SHARE) return;
  yield {
    kind: "state_full",
    level: share >= 1 ? "critical" : "warning",
    subject: {},
    since: undefined,
    title: `The state is at ${Math.floor(share * 100)} % of its size limit`,
    text: "Delete keys that are no longer needed, or raise limits.max_state_bytes on all servers. At 100 % writes are rejected.",
    command: null,
  };
}

/** As early as the alert `KonsulCertificateExpiry`. */
const CERTIFICATE_MS_MIN = 14 * DAY_MS;

function* certificateItems({ certificateEnds, clock, replica }: ServerContext): IterableIterator<AttentionItem> {
  for (const { use, subject, at } of certificateEnds()) {
    const leftMs = at - clock.wall();
    if (leftMs > CERTIFICATE_MS_MIN) continue;
    const isOver = leftMs <= 0;
    yield {
      kind: "certificate_ends",
      level: leftMs < DAY_MS ? "critical" : "warning",
      subject: { server: parseMemberKey(replica.status().self).id },
      since: isOver ? at : undefined,
      title: `The certificate ${subject} of the ${use} port ${isOver ? "expired" : "expires"} at ${new Date(at).toISOString()}`,
      text: `${use === "peer" ? "Servers reject an expired peer certificate" : "Clients reject an expired certificate"}. Replace the files: no restart is needed.`,
      command: null,
    };
  }
}

function* settingItems({ unrunChecks, replica }: ServerContext): IterableIterator<AttentionItem> {
  const { count, reason } = unrunChecks();
  if (count > 0) {
    yield {
      kind: "checks_not_run",
      level: "warning",
      subject: { server: parseMemberKey(replica.status().self).id },
      since: undefined,
      title: count === 1 ? "1 check is not being run" : `${count} checks are not being run`,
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
    title: "The upgrade is not finalized",
    text: "All servers run the new release. Finalize the upgrade to enable its features. You cannot downgrade after that.",
    command: "konsul cluster upgrade finalize",
  };
}
