import { BACKUP_PROBLEM_KINDS, type ContinuousBackup } from "../../app/index.ts";
import { isObject, repeat, utf8, type Clock, type MemberKey } from "../../base/index.ts";
import { readBackupKeys, type Config } from "../../config/index.ts";
import { readInBackground } from "../../disk/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import type { Identity, RaftNode } from "../../node/index.ts";
import type { Logger, Metrics } from "../../telemetry/index.ts";
import { objectName, parseObjectName } from "../archive/layout.ts";
import type { ClusterAt } from "../archive/other-writers.ts";
import { fingerprintOf } from "../encryption/fingerprint.ts";
import { openStoreInWorker } from "../store/worker/worker-store.ts";
import { inspect } from "./inspect.ts";
import { SHIPPER_POLICY, type LeaderReport, type ShipperEvents, type ShipperSource } from "./options.ts";
import { probeUntilUsable } from "./probe.ts";
import { Shipper } from "./shipper.ts";
import { inspectorInWorker } from "./worker-inspector.ts";

const CONFIRM_MS = 5000;
const KEYS_POLL_MS = 1000;
/** A store that does not respond must leave time for the rest of a graceful stop. */
const FINISH_MS_MAX = 5000;
/** A segment is copied about ten times on its way to the store and back. This shrinks it below 2 GiB. */
const MEMORY_PER_SEGMENT_BYTE = 256;

export interface StartShipperOptions {
  /** A reload changes them in place. */
  readonly settings: Config["backup"];
  readonly node: RaftNode;
  readonly fsm: KonsulFsm;
  readonly identity: Pick<Identity, "clusterId" | "epoch">;
  /** With the time of day that the servers agree on. */
  readonly clock: Clock;
  readonly isTimeAgreed: () => boolean;
  readonly memoryBytes: number;
  readonly trailingEntries: () => number;
  /** Returns what `report` of that member does. Undefined: it does not respond. */
  readonly askForReport: (member: MemberKey) => Promise<Uint8Array | undefined>;
  readonly clusterAt: ClusterAt;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface RunningShipper extends ContinuousBackup {
  /** What a leader tells its followers, as JSON. */
  report(): Uint8Array;
  /** Uploads a snapshot at once, or as soon as this server is the leader. */
  renewSnapshot(): void;
  /** Probes the store again, as keys or permissions may have changed. */
  reload(): void;
  /** Ships the last entries, in at most half of the time until `deadline`. The node must still run. */
  stop(deadline: number): Promise<void>;
}

/** Continuous backup on a server: the shipper on the real node and store, with its probe, log lines and metrics. */
export function startShipper(options: StartShipperOptions): RunningShipper {
  const { settings, node, clock, logger, metrics } = options;
  const store = openStoreInWorker(settings);
  const events = eventsOf(options);
  const inWorker = inspectorInWorker(settings);
  const keys = watchKeys(options, { onGone: () => shipper.readAgain(), onRotated: () => shipper.renewSnapshot() });
  const shipper = new Shipper({
    source: sourceOf(options),
    store,
    // Uploads wait for the ends, which are little work, so they do not wait for a new thread.
    inspector: async (request, signal) =>
      request.depth === "ends" ? inspect(store, request, signal) : inWorker(request, signal),
    clock,
    random: Math.random,
    settings: () => settings,
    keyIds: keys.ids,
    policy: {
      ...SHIPPER_POLICY,
      segmentBytes: Math.min(SHIPPER_POLICY.segmentBytes, Math.ceil(options.memoryBytes / MEMORY_PER_SEGMENT_BYTE)),
    },
    events,
  });
  node.observe({
    onObservation: ({ kind }) => {
      if (kind === "role") clock.defer(() => shipper.poll());
    },
  });
  let probing = new AbortController();
  const probe = (): void => {
    probing.abort();
    probing = new AbortController();
    probeUntilUsable(store, { clock, events, problems: shipper.problems, signal: probing.signal });
  };
  probe();
  const forgetMetrics = metrics.onScrape(() => setGauges(metrics, shipper));
  logger.info("Continuous backup enabled", { url: settings.url, encrypted: settings.isEncrypted });
  return {
    status: () => shipper.status(),
    lastBackupAt: () => shipper.lastBackupAt(),
    report: () => {
      const { keyIds, proven } = shipper.report();
      return utf8(JSON.stringify({ keys: keyIds, proven: proven && objectName(proven) }));
    },
    renewSnapshot: () => shipper.renewSnapshotAsLeader(),
    reload: probe,
    stop: async (deadline) => {
      probing.abort();
      keys.stop();
      const timeoutMs = Math.min(FINISH_MS_MAX, (deadline - clock.now()) / 2);
      const mayFinish = timeoutMs > 0 && node.status().condition.kind === "running";
      const reason = mayFinish ? await shipper.finish(clock.now() + timeoutMs) : undefined;
      if (reason !== undefined) logger.warn("The last writes may be missing from the backup", { reason });
      shipper.stop();
      setGauges(metrics, shipper);
      forgetMetrics();
      await store.close();
    },
  };
}

/** The key file is read at each use, so it may change without a reload. */
function watchKeys(
  { settings, clock, logger }: StartShipperOptions,
  { onGone, onRotated }: { readonly onGone: () => void; readonly onRotated: () => void },
): { readonly ids: () => readonly string[]; readonly stop: () => void } {
  // Without valid keys every upload fails, and says why.
  const read = (): readonly string[] | undefined => {
    const keys = settings.isEncrypted ? readBackupKeys(settings) : undefined;
    return keys === undefined ? ["unencrypted"] : keys.ok ? keys.value.map(fingerprintOf) : undefined;
  };
  let ids = read() ?? [];
  const stop = repeat(clock, KEYS_POLL_MS, async () => {
    const former = ids;
    ids = (await readInBackground(read)) ?? former;
    if (former.length > 0 && ids[0] !== former[0]) {
      logger.info("Another key encrypts the backup from now on");
      onRotated();
    }
    if (former.some((id) => !ids.includes(id))) {
      logger.warn("A backup key was removed. The backups that it encrypted cannot be restored without it");
      onGone();
    }
  });
  return { ids: () => ids, stop };
}

function sourceOf(options: StartShipperOptions): ShipperSource {
  const { node, fsm, identity, clock, isTimeAgreed, trailingEntries, askForReport, clusterAt } = options;
  return {
    clusterId: identity.clusterId,
    epoch: identity.epoch.counter,
    fsm,
    log: node.appliedLog(),
    trailingEntries,
    leadingTerm: () => node.leadingTerm(),
    // Not through the replica, which rejects reads from the start of a graceful stop.
    catchUp: async () =>
      new Promise((resolve) => node.readPoint(clock.now() + CONFIRM_MS, ({ kind }) => resolve(kind === "ready"))),
    membership: () => {
      const { isForming, committedMembership, committedMembershipIndex: index } = node.status().core;
      return { isForming, clusterVersion: committedMembership.clusterVersion, index };
    },
    isTimeAgreed,
    servers: () =>
      [...node.status().core.committedMembership.members.values()]
        .map(({ id, name, address, httpAddress }) => ({ id, name, address, httpAddress }))
        .toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    askLeader: async () => {
      const { leader } = node.status().core;
      return reportIn(leader === undefined ? undefined : await askForReport(leader));
    },
    clusterAt,
  };
}

/** A server responds to a call that it does not know without a body. */
function reportIn(body: Uint8Array | undefined): LeaderReport | undefined {
  const fields: unknown =
    body === undefined || body.length === 0 ? undefined : JSON.parse(Buffer.from(body).toString());
  if (!isObject(fields) || !Array.isArray(fields["keys"])) return undefined;
  const { keys, proven } = fields;
  return { keyIds: keys.map(String), proven: typeof proven === "string" ? parseObjectName(proven) : undefined };
}

function eventsOf({ logger, metrics }: StartShipperOptions): ShipperEvents {
  // A series that begins at 1 shows no increase.
  for (const operation of ["probe", "upload", "snapshot", "check", "retention"])
    metrics.increase("konsul_backup_errors_total", { operation }, 0);
  for (const reason of ["first", "unproven", "compacted", "gap", "fork"])
    metrics.increase("konsul_backup_timelines_total", { reason }, 0);
  return {
    onError: (operation) => metrics.increase("konsul_backup_errors_total", { operation }),
    onTimeline: (timeline, reason) => {
      if (reason === undefined) return logger.info("Backup timeline continued", { timeline });
      metrics.increase("konsul_backup_timelines_total", { reason });
      logger.info("Backup timeline begun", { timeline, reason });
    },
    onSnapshot: ({ index, sizeBytes }) => logger.info("Backup snapshot uploaded", { index, size_bytes: sizeBytes }),
  };
}

function setGauges(metrics: Metrics, shipper: Shipper): void {
  const { lagMs = 0, checkedAt = 0, proof, problems } = shipper.status();
  metrics.set("konsul_backup_enabled", 1);
  metrics.set("konsul_backup_lag_seconds", Math.round(lagMs) / 1000);
  metrics.set("konsul_backup_checked_timestamp_seconds", Math.floor(checkedAt / 1000));
  metrics.set("konsul_backup_proven_timestamp_seconds", Math.floor((proof?.at ?? 0) / 1000));
  for (const kind of BACKUP_PROBLEM_KINDS)
    metrics.set("konsul_backup_problems", Number(problems.some((problem) => problem.kind === kind)), { kind });
}
