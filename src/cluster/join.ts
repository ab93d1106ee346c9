// Joins an existing cluster. Each attempt asks the join addresses for admission, one after the other. Only the leader
// admits a node, so other members respond with its address. Failed attempts are repeated with a backoff. A node without
// any address waits for an invitation, which adds one.
import { backoffMs, format, pause } from "../base/index.ts";
import {
  isListPending,
  mayStartAlone,
  othersOf,
  WAITING_FOR_LIST,
  type BootstrapOptions,
  type BootstrapOutcome,
} from "./bootstrap-options.ts";
import { formerAddresses } from "./former-cluster.ts";
import { dialTargets } from "./join-names.ts";
import { admitRequestFormat, joinResponseFormat, WAS_REMOVED, type JoinResponse } from "./join-wire.ts";
import { ask, tryDecode } from "./peer-calls.ts";

const ADMIT_MS_MAX = 6_000;
const BACKOFF_MS = { min: 1_000, max: 30_000 };
const INVITATION_POLL_MS = 500;
/**
 * A line that has not changed is logged again after this many attempts: while waiting for an address, and on failure.
 */
const NOTE_EVERY = 20;
const FAILURE_NOTE_EVERY = 5;

type JoinOutcome = Exclude<BootstrapOutcome, { kind: "create" }> | { readonly kind: "not-admitted" };

/** Asks for admission until a cluster admits this node, or `attemptsMax` attempts have failed. */
export async function join(options: BootstrapOptions, attemptsMax: number): Promise<JoinOutcome> {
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
  return { kind: "not-admitted" };
}

interface AdmissionAttempt {
  /** The leader's admission, or else the last rejection. Undefined if no leader has decided. */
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
      // Ask the name now, which reaches any of its IP addresses. Ask each IP address only after all join addresses,
      // because one that is silent takes the whole timeout.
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
