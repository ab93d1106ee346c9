// Decides whether a node with an empty data directory creates a cluster or joins one. It must never create a second
// cluster beside an existing one, so it waits when in doubt. Its settings select the rule:
//
// - With `bootstrap`, it creates a cluster alone, once all join addresses have responded that they are in none.
// - With `bootstrap_expect`, that number of empty nodes agree on one of them to create it (`bootstrap-expect.ts`).
// - With neither, or if a cluster is found, it asks for admission (`join.ts`).
//
// A node is pristine if it neither belongs to a cluster nor remembers one. An address is silent if it does not respond.
// `note` writes a line to the log.
import { memberKey, pause } from "../base/index.ts";
import { bootstrapExpected } from "./bootstrap-expect.ts";
import {
  isListPending,
  mayStartAlone,
  othersOf,
  WAITING_FOR_LIST,
  type BootstrapOptions,
  type BootstrapOutcome,
} from "./bootstrap-options.ts";
import { findFormerCluster } from "./former-cluster.ts";
import { join } from "./join.ts";
import { JoinNames } from "./join-names.ts";
import { withCauses } from "./peer-calls.ts";

/** The pause between two rounds of asking the join addresses. */
const ROUND_MS = 1_000;
const SILENCE_NOTE_EVERY_MS = 10_000;
/** The number of failed attempts to join, after which a node decides again whether to create a cluster. */
const ATTEMPTS_MAX = 5;
const STARTING_ALONE =
  "Starting a new cluster, because raft.bootstrap is set. If this node was a member before, its data is lost: stop it, and start it with raft.join_addresses instead";

type Decision = BootstrapOutcome | { readonly kind: "join"; readonly attemptsMax: number };

const JOIN_UNTIL_ADMITTED: Decision = { kind: "join", attemptsMax: Infinity };
/** Joins with a limit, because the cluster may have died with its only server. This node may then create a new one. */
const JOIN_OR_DECIDE_AGAIN: Decision = { kind: "join", attemptsMax: ATTEMPTS_MAX };

/** Returns once this node has joined a cluster, may create one, or must stop. The caller creates the cluster. */
export async function bootstrapOrJoin(options: BootstrapOptions): Promise<BootstrapOutcome> {
  for (;;) {
    const decision = await decide(options);
    if (decision.kind !== "join") return decision;
    const joined = await join(options, decision.attemptsMax);
    if (joined.kind !== "not-admitted") return joined;
  }
}

async function decide(options: BootstrapOptions): Promise<Decision> {
  const decision = await decideBySettings(options);
  if (decision.kind === "join") return decision;
  // A node that may create a cluster alone could be a member that has lost its disk. So it first waits for a former
  // cluster to contact it, and joins that one instead.
  if (decision.kind === "create" && mayStartAlone(options) && (await findFormerCluster(options))) {
    return JOIN_OR_DECIDE_AGAIN;
  }
  if (options.isBootstrap && othersOf(options).length === 0) options.note(STARTING_ALONE);
  return decision;
}

/** Chooses the rule that the settings ask for. A node that remembers a former cluster never creates one. */
async function decideBySettings(options: BootstrapOptions): Promise<Decision> {
  const { formerCluster, isBootstrap, expect, onlyJoins = false } = options;
  if (formerCluster !== "") return JOIN_UNTIL_ADMITTED;
  if (isBootstrap) return onlyJoins ? JOIN_UNTIL_ADMITTED : decideWithBootstrap(options);
  if (expect === 0) return JOIN_UNTIL_ADMITTED;
  if (onlyJoins) return JOIN_OR_DECIDE_AGAIN;
  return (await bootstrapExpected(options)) ?? JOIN_OR_DECIDE_AGAIN;
}

/**
 * Decides to create a cluster only after every join address has reported that it belongs to none, because an
 * unreachable node may belong to one. Decides to join if one does, and to stop if another node may create one too.
 */
async function decideWithBootstrap(options: BootstrapOptions): Promise<Decision> {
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
      if (standing.standing !== "pristine") return JOIN_UNTIL_ADMITTED;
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
    await pause(clock, ROUND_MS);
  }
}
