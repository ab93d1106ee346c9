import { backoffMs, format, memberKey, pause } from "../base/index.ts";
import { bootstrapExpected } from "./bootstrap-expect.ts";
import { WAITING_FOR_LIST, type BootstrapOptions, type BootstrapOutcome } from "./bootstrap-options.ts";
import { findFormerCluster, formerAddresses } from "./former-cluster.ts";
import { dialTargets, JoinNames } from "./join-names.ts";
import { admitRequestFormat, joinResponseFormat, WAS_REMOVED, type JoinResponse } from "./join-wire.ts";
import { ask, tryDecode, withCauses } from "./peer-calls.ts";

const ADMIT_MS_MAX = 6_000;
const BACKOFF_MS = { min: 1_000, max: 30_000 };
const SILENCE_NOTE_EVERY_MS = 10_000;
const INVITATION_POLL_MS = 500;
/** Number of attempts between two equal log lines. */
const NOTE_EVERY = 20;
const FAILURE_NOTE_EVERY = 5;
/** Attempts to join, before a node that may bootstrap looks again whether a cluster must be formed. */
const ATTEMPTS_MAX = 5;
const STARTING_ALONE =
  "Starting a new cluster, because raft.bootstrap is set. If this node was a member before, its data is lost: stop it, and start it with raft.join_addresses instead";

/** Bootstraps or joins a cluster, for a node with an empty data directory. A former member never bootstraps. */
export async function bootstrapOrJoin(options: BootstrapOptions): Promise<BootstrapOutcome> {
  const isExpecting = options.expect > 0 && !options.isBootstrap && options.formerCluster === "";
  for (;;) {
    const started = await start(options);
    const isCalled = started?.kind === "create" && mayStartAlone(options) && (await findFormerCluster(options));
    if (started !== undefined && !isCalled) {
      if (options.isBootstrap && othersOf(options).length === 0) options.note(STARTING_ALONE);
      return started;
    }
    // A cluster that does not admit this node may have died with its only server. Then check again whether to
    // bootstrap.
    const joined = await join(options, isExpecting || isCalled ? ATTEMPTS_MAX : Infinity);
    if (joined !== undefined) return joined;
  }
}

/** Undefined: there is a cluster to join. */
async function start(options: BootstrapOptions): Promise<BootstrapOutcome | undefined> {
  if (options.formerCluster !== "" || options.onlyJoins === true) return undefined;
  if (options.isBootstrap) return bootstrap(options);
  return options.expect > 0 ? bootstrapExpected(options) : undefined;
}

/**
 * Creates a cluster only after every join address has reported that it belongs to none. An unreachable node may belong
 * to one.
 */
async function bootstrap(options: BootstrapOptions): Promise<BootstrapOutcome | undefined> {
  const { clock, note, self } = options;
  const names = new JoinNames(options);
  const awaited = new Set<string>();
  const responded = new Set<string>();
  let notedAt = -Infinity;
  for (;;) {
    if (options.refresh !== undefined) await options.refresh();
    const isPending = isListPending(options);
    for (const address of othersOf(options)) if (!responded.has(address)) awaited.add(address);
    const findings = await names.ask([...awaited]);
    for (const { address, standing } of findings.flatMap(({ responses }) => responses)) {
      if (standing.standing !== "pristine") return undefined;
      // A join address may be another name of this node.
      const isOther = standing.key !== memberKey(self.id, self.incarnation);
      if (isOther && (standing.isBootstrapping || standing.expect > 0)) {
        const both = `${self.id} (${self.address}) and ${standing.key} (${address})`;
        const reason = `both ${both} are configured to start a cluster: use bootstrap_expect on all, or bootstrap on one`;
        return { kind: "stop", reason };
      }
    }
    for (const { joinAddress } of findings.filter(({ silent }) => silent.size === 0)) {
      awaited.delete(joinAddress);
      responded.add(joinAddress);
    }
    const silent = new Map(findings.flatMap((finding) => [...finding.silent]));
    if (silent.size === 0 && !isPending) return { kind: "create" };
    if (clock.now() - notedAt >= SILENCE_NOTE_EVERY_MS) {
      notedAt = clock.now();
      note(
        isPending
          ? WAITING_FOR_LIST
          : `Waiting to start a cluster: ${withCauses(silent)} did not respond yet. If one of them is permanently lost, start this node without join addresses, but only if none of them is in a cluster: it would start a second one`,
      );
    }
    await pause(clock, BACKOFF_MS.min);
  }
}

/** Undefined: no cluster has admitted this node within this number of attempts. */
async function join(options: BootstrapOptions, attemptsMax: number): Promise<BootstrapOutcome | undefined> {
  const { clock, random, note, self } = options;
  let before = "";
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    if (options.refresh !== undefined) await options.refresh();
    const addresses = [...othersOf(options), ...(mayStartAlone(options) ? formerAddresses(options) : [])];
    if (addresses.length === 0) {
      if (attempt % NOTE_EVERY === 0) {
        const invitation = `Waiting for an invitation: on a member, run konsul cluster join --address ${self.address}`;
        note(isListPending(options) ? WAITING_FOR_LIST : invitation);
      }
      await pause(clock, INVITATION_POLL_MS);
      continue;
    }
    const { answer, failures } = await askForAdmission(options, addresses);
    if (answer?.kind === "admitted") return { kind: "joined", clusterId: answer.clusterId, epoch: answer.epoch };
    if (answer?.code === WAS_REMOVED) {
      const reason = "the cluster admitted this node, and removed it before it had joined: restart it";
      return { kind: "stop", reason };
    }
    const why =
      answer === undefined ? ["no leader responded", ...failures].join("; ") : `${answer.code}: ${answer.reason}`;
    if (attempt % FAILURE_NOTE_EVERY === 0 || why !== before)
      note(`Cannot join the cluster yet (${why}); trying again`);
    before = why;
    await pause(clock, backoffMs(BACKOFF_MS, attempt) * (0.5 + random() / 2));
  }
  return undefined;
}

interface AdmissionAttempt {
  /** Undefined: no leader has decided. */
  readonly answer: Exclude<JoinResponse, { kind: "ask-leader" }> | undefined;
  /** Why the unreachable addresses failed. */
  readonly failures: readonly string[];
}

/** Asks one address after the other, following at most one hint to the leader from each. */
async function askForAdmission(options: BootstrapOptions, addresses: readonly string[]): Promise<AdmissionAttempt> {
  const left = [...addresses];
  const resolved = new Set<string>();
  const asked = new Set<string>();
  const failures: string[] = [];
  const { self, formerCluster, hasLeft = false } = options;
  const body = format.encode(admitRequestFormat, { member: self, formerCluster, hasLeft });
  let answer: AdmissionAttempt["answer"];
  for (let address = left.shift(); address !== undefined; address = left.shift()) {
    if (!resolved.has(address)) {
      resolved.add(address);
      const targets = await dialTargets(options, address, ADMIT_MS_MAX);
      if (!targets.ok) {
        failures.push(`${address}: ${targets.error}`);
        continue;
      }
      // A name connects at any of its addresses. The single ones come last, as each that is silent takes the whole timeout.
      left.push(...targets.value);
    }
    if (asked.has(address)) continue;
    asked.add(address);
    const { outcome } = await ask(options.calls, address, { method: "admit", body, timeoutMs: ADMIT_MS_MAX });
    if (outcome.kind !== "answer") {
      failures.push(`${address}: ${outcome.reason}`);
      continue;
    }
    const said = tryDecode(joinResponseFormat, outcome.body);
    if (said?.kind === "admitted") return { answer: said, failures };
    // Keep asking, as another address may know a newer leader.
    if (said?.kind === "refused") answer = said;
    if (said?.kind === "ask-leader" && said.address !== "") left.unshift(said.address);
  }
  return { answer, failures };
}

/** Only such a node heeds callers. Others join where they are told to. */
function mayStartAlone({ isBootstrap, expect }: BootstrapOptions): boolean {
  return isBootstrap || expect === 1;
}

function isListPending({ listed }: BootstrapOptions): boolean {
  return listed?.()?.isPending === true;
}

function othersOf({ joinAddresses, self }: BootstrapOptions): readonly string[] {
  return joinAddresses().filter((address) => address !== self.address);
}
