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

const ROUND_MS = 1_000;
const SILENCE_NOTE_EVERY_MS = 10_000;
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
    await pause(clock, ROUND_MS);
  }
}
