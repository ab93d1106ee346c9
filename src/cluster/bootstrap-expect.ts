import { format, pause } from "../base/index.ts";
import {
  allowsTwoGroups,
  WAITING_FOR_LIST,
  type BootstrapOptions,
  type BootstrapOutcome,
  type ListedServers,
} from "./bootstrap-options.ts";
import { discoveredNodesFormat } from "./discovered-nodes.ts";
import { formationRequestFormat, type Formation } from "./formation.ts";
import { waitingForFormer } from "./former-cluster.ts";
import { JoinNames, type JoinFinding } from "./join-names.ts";
import type { JoinState } from "./join-wire.ts";
import { ask, tryDecode, withCauses, type CallResult } from "./peer-calls.ts";

const ROUND_MS = 1_000;
const SILENCE_NOTE_EVERY_MS = 10_000;

interface Pristine {
  readonly address: string;
  readonly answer: JoinState;
}

interface Survey {
  /** As they were when the survey began. */
  readonly listed: ListedServers | undefined;
  /** The list with the servers behind each shared name; empty: it has no such name, or needs no majority. */
  readonly expanded: readonly string[];
  /** Unreachable servers that are no longer listed. */
  readonly vanished: readonly string[];
  readonly pristine: readonly Pristine[];
  readonly silent: readonly string[];
  /** Why each of them did not respond. */
  readonly causes: ReadonlyMap<string, string>;
  /** The addresses of nodes that lost the data of a cluster. That cluster may still exist, so none is bootstrapped. */
  readonly former: readonly string[];
  /** The cluster of the first member that responded, and that member's address. */
  readonly cluster: { readonly clusterId: string; readonly address: string } | undefined;
}

/**
 * Bootstraps a cluster with `bootstrap_expect`. The voter with the smallest key proposes it, and creates it only when
 * `expect` nodes, itself included, have promised on disk to join no other. Undefined: there is a cluster to join.
 *
 * Two groups of `expect` share a node only among fewer than twice as many servers. With `listed` there may be more. Then
 * enough listed servers must respond, and every node that responds must promise, so two groups share a listed server.
 * The same holds for the servers behind a name.
 */
export async function bootstrapExpected(options: BootstrapOptions): Promise<BootstrapOutcome | undefined> {
  const { clock, random, formations, note } = options;
  let notedAt = -Infinity;
  const everListed = new Set<string>();
  const names = new JoinNames(options);
  for (;;) {
    if (options.refresh !== undefined) await options.refresh();
    const before = formations.read();
    const seen = await survey(options, names, everListed);
    if (seen.cluster !== undefined) {
      // While this node joins that cluster, it must not help to bootstrap another one.
      const { clusterId, address } = seen.cluster;
      formations.write({ id: clusterId, isOwn: false, proposer: address, isExisting: true });
      options.found.add([address]);
      return undefined;
    }
    const rival = seen.pristine.find(({ answer }) => answer.isBootstrapping);
    if (rival !== undefined) return { kind: "stop", reason: bothToldTo(options, rival) };
    if (isForsaken(options, before, seen)) formations.write(undefined);
    const others = proposedTo(options, seen);
    if (others !== undefined && (await propose(options, others))) {
      return { kind: "create", votersExpected: votersExpected(options, seen) };
    }
    if (others === undefined) options.onRound?.(waitingFor(options, seen));
    if (others === undefined && clock.now() - notedAt >= SILENCE_NOTE_EVERY_MS) {
      notedAt = clock.now();
      note(waitingFor(options, seen));
    }
    await pause(clock, ROUND_MS * (1 + random()));
  }
}

/** `expect` counts non-voters too, so there may be fewer servers that can vote. */
function votersExpected({ expect }: BootstrapOptions, { pristine }: Survey): number {
  return Math.min(expect, 1 + pristine.filter(({ answer }) => !answer.isNonVoter).length);
}

function bothToldTo({ self }: BootstrapOptions, { answer, address }: Pristine): string {
  return (
    `${answer.key} (${address}) is configured to bootstrap, and this node ${self.id} to expect others: use bootstrap_expect ` +
    "on all, or bootstrap on one and join addresses on the others"
  );
}

function waitingFor(options: BootstrapOptions, seen: Survey): string {
  const [{ expect }, { pristine, silent, former }] = [options, seen];
  if (former.length > 0) {
    return `Waiting: ${former.join(", ")} lost the data of a cluster that may still exist or be recovered, so no new one is bootstrapped`;
  }
  const found = options.formations.read();
  const lost = [...seen.causes].filter(([address]) => found?.isExisting === true && address === found.proposer);
  if (lost.length > 0) return waitingForFormer(new Map(lost));
  if (seen.listed?.isPending === true) return WAITING_FOR_LIST;
  if (seen.vanished.length >= expect) {
    return `Waiting: ${seen.vanished.join(", ")} were join addresses, are unreachable, and may be a cluster. If they are permanently lost, restart this server`;
  }
  const replicas = pristine.filter(({ answer }) => answer.isNonVoter).map(({ address }) => address);
  const nonVoters =
    replicas.length === 0
      ? ""
      : `; non-voters, which count only once every join address responds: ${replicas.join(", ")}`;
  const missing = silent.length === 0 ? "" : `; unreachable: ${withCauses(seen.causes)}`;
  const others = pristine.filter(({ answer }) => answer.expect !== expect).map(({ address }) => address);
  const different = others.length === 0 ? "" : `; with another bootstrap_expect: ${others.join(", ")}`;
  const isBlocked = pristine.length + 1 >= expect && awaited(options, seen).length > 0;
  const unlisted = isBlocked
    ? "; more join addresses must respond, as other servers do not replace a join address that is unreachable"
    : "";
  // A server without the setting only asks to be admitted, so this node may not know of it.
  const mayLackSetting = pristine.length + 1 - others.length + silent.length < expect;
  const advice = mayLackSetting ? "; every server needs the same bootstrap_expect" : "";
  return `Waiting for ${expect} empty nodes to start a cluster: found ${pristine.length + 1}${nonVoters}${missing}${different}${unlisted}${advice}`;
}

/** Whether this node may withdraw its promise: every address has responded, and none still proposes that formation. */
function isForsaken(
  { formations, joinAddresses }: BootstrapOptions,
  before: Formation | undefined,
  { pristine, silent, vanished, former }: Survey,
): boolean {
  const now = formations.read();
  if (now === undefined || now.isOwn || before?.id !== now.id || former.length > 0) return false;
  // A dead address behind a name must not keep a failed proposal forever. Servers that took part were discovered.
  const known = now.isExisting === true ? silent : joinAddresses();
  const mayBeMember = (address: string): boolean => known.includes(address) && !vanished.includes(address);
  if (silent.some((address) => address === now.proposer || mayBeMember(address))) return false;
  return !pristine.some(({ answer }) => answer.isProposer && answer.formation === now.id);
}

/** The nodes to which this node proposes a cluster; undefined: it is not its turn to propose. */
function proposedTo(options: BootstrapOptions, seen: Survey): readonly Pristine[] | undefined {
  const { pristine, silent, former } = seen;
  const { self, expect, formations } = options;
  if (former.length > 0 || awaited(options, seen).length > 0) return undefined;
  if (seen.listed?.isPending === true || seen.vanished.length >= expect) return undefined;
  const key = `${self.id}~${self.incarnation}`;
  const fitting = pristine.filter(({ answer }) => answer.expect === expect);
  if (fitting.length + 1 < expect) return undefined;
  // The number of voters cannot be corrected later, and an unreachable server may be one.
  if (silent.length > 0 && votersExpected(options, seen) < expect) return undefined;
  const known = formations.read();
  // The proposer is the first voter.
  const isFirst = !self.nonVoter && fitting.every(({ answer }) => answer.isNonVoter || key < answer.key);
  if (known === undefined ? !isFirst : !known.isOwn) return undefined;
  if (seen.listed !== undefined || seen.expanded.length > 0) return fitting;
  return fitting.toSorted((a, b) => (a.answer.key < b.answer.key ? -1 : 1)).slice(0, expect - 1);
}

/** The listed servers that must still respond. No unlisted server replaces one, since it may be in a cluster. */
function awaited({ expect }: BootstrapOptions, { listed, expanded, silent }: Survey): readonly string[] {
  // Both lists decide, because a server that reaches nobody behind a name counts that name once.
  return [new Set(listed?.addresses), new Set(expanded)].flatMap((addresses) => {
    const missing = silent.filter((address) => addresses.has(address));
    // Two majorities of a fixed list share a server. Those of a changing one need not.
    const needed = Math.max(expect, Math.floor(addresses.size / 2) + 1);
    return listed?.isChanging === true || addresses.size - missing.length < needed ? missing : [];
  });
}

/** A name may lead to another server than in the survey, whose promise must not count twice. */
function isAccepted({ outcome, peer }: CallResult, asked: Pristine | undefined): boolean {
  const isOther = peer !== undefined && peer.key !== asked?.answer.key;
  return outcome.kind === "answer" && outcome.body[0] === 1 && !isOther;
}

/** Asks the others for their promise. True: all have promised, so this node creates the cluster. */
async function propose(options: BootstrapOptions, others: readonly Pristine[]): Promise<boolean> {
  const { calls, formations, expect, random } = options;
  const id =
    formations.read()?.id ??
    Math.floor(random() * 2 ** 52)
      .toString(16)
      .padStart(13, "0") + options.self.incarnation;
  formations.write({ id, isOwn: true });
  const body = format.encode(formationRequestFormat, { id, expect });
  const tell = async (method: string): Promise<readonly CallResult[]> =>
    Promise.all(others.map(async ({ address }) => ask(calls, address, { method, body })));
  if ((await tell("form")).every((result, at) => isAccepted(result, others[at]))) return true;
  formations.write(undefined);
  void tell("form-abort");
  return false;
}

/** Adds to `everListed`, and asks those too: a list that has shrunk may have dropped the members of a cluster. */
async function survey(options: BootstrapOptions, names: JoinNames, everListed: Set<string>): Promise<Survey> {
  const { calls, self, joinAddresses, found, formations } = options;
  const listed = options.listed?.();
  const configured = options.configured?.() ?? [];
  for (const address of listed?.addresses ?? []) everListed.add(address);
  const pristine = new Map<string, Pristine>();
  const former: string[] = [];
  let cluster: Survey["cluster"];
  const known = new Set([...joinAddresses(), ...everListed, formations.read()?.proposer ?? self.address]);
  const addresses = [...known].filter((address) => address !== self.address);
  const findings = await names.ask(addresses);
  const causes = new Map(findings.flatMap(({ silent }) => [...silent]));
  for (const { address, standing: answer } of findings.flatMap(({ responses }) => responses)) {
    if (answer.standing === "member") cluster ??= { clusterId: answer.clusterId, address };
    else if (answer.standing === "former") former.push(address);
    else if (answer.key !== `${self.id}~${self.incarnation}`) pristine.set(answer.key, { address, answer });
  }
  await Promise.all([...pristine.values()].map(async ({ address }) => found.add(await askFound(calls, address))));
  const silent = [...causes.keys()];
  const servers = withSharedNames(configured, findings);
  const expanded = listed !== undefined || allowsTwoGroups(servers.length, options.expect) ? servers : [];
  for (const address of expanded) everListed.add(address);
  const current = new Set([...(listed?.addresses ?? []), ...expanded]);
  const vanished = silent.filter((address) => everListed.has(address) && !current.has(address));
  return { listed, expanded, vanished, pristine: [...pristine.values()], silent, causes, former, cluster };
}

/** Replaces each name of several servers with their addresses. Empty: there is no such name. */
function withSharedNames(configured: readonly string[], findings: readonly JoinFinding[]): readonly string[] {
  const sharedNames = findings.filter(({ servers }) => servers !== undefined);
  if (sharedNames.length === 0) return [];
  const addresses = new Set(configured);
  for (const { joinAddress, servers = [] } of sharedNames) {
    addresses.delete(joinAddress);
    for (const address of servers) addresses.add(address);
  }
  return [...addresses];
}

/** The empty nodes that a peer has discovered. An older release reports none. */
async function askFound(calls: BootstrapOptions["calls"], address: string): Promise<readonly string[]> {
  const { outcome } = await ask(calls, address, { method: "found-nodes" });
  return (outcome.kind === "answer" ? tryDecode(discoveredNodesFormat, outcome.body) : undefined) ?? [];
}
