import { recoveredSnapshot } from "../../../src/agent/offline/recovered-snapshot.ts";
import { CLUSTER_VERSION_MAX, type Clock } from "../../../src/base/index.ts";
import { recover } from "../../../src/node/index.ts";
import { decodeMembership, type Membership } from "../../../src/raft/index.ts";
import { intactHosts } from "../faults/budget.ts";
import type { Host } from "../host.ts";
import type { Fail } from "../invariants/reporter.ts";
import { Scheduler } from "../scheduler.ts";
import { WORKLOAD_KEYS_MAX } from "../workload/command.ts";
import { createKonsulMachine } from "../workload/konsul-machine.ts";
import { TinyMachine, type SimulatedMachine } from "../workload/tiny-machine.ts";
import { World } from "../world.ts";
import { startOldEpoch } from "./old-epoch.ts";

const PART_BYTES = 4096;
const OPEN_GATE = { isAlive: true, enter: (task: () => void): void => task() };
const NO_HOOKS = {
  onComplete: () => undefined,
  beforeComplete: () => false,
  afterReceive: () => false,
  beforeLoad: () => false,
};

/** A stopped server, and the state after its whole log. */
interface Survivor {
  readonly host: Host;
  readonly machine: SimulatedMachine;
  readonly membership: Membership;
}

export function stopAll({ hosts, phantoms }: World): void {
  for (const phantom of phantoms) phantom.kill();
  for (const host of hosts) host.kill(Infinity, false);
}

/**
 * The operator recovers a stopped cluster from one survivor, and empties the other directories. Without a survivor, or
 * if the cluster never formed, all are emptied.
 */
export function nextWorld(old: World): World {
  const world = new World(old.options, old.trace, old);
  const survivors = old.isFormed ? intactHosts(old).flatMap((host) => replay(old, host) ?? []) : [];
  // Any survivor must do, not only the most advanced one.
  const survivor = survivors.length === 0 ? undefined : old.random.pick(survivors);
  const { marks, trace, scheduler } = world;
  trace.line(scheduler.now, () => `operator recovers from ${survivor?.host.key ?? "nothing"}`);
  if (survivor === undefined) {
    marks.hit(old.isFormed ? "no survivor to recover from" : "founder lost while forming");
    world.start();
    return world;
  }
  marks.hit("cluster recovered");
  if (survivor.machine.appliedIndex < old.ackedIndex) marks.hit("recovered without acknowledged writes");
  if (survivor.machine.appliedIndex > old.oracle.committed.lastIndex) marks.hit("recovered with an uncommitted suffix");
  writeDirectory(old, world, survivor);
  world.startHosts();
  const other = survivors.find((one) => one !== survivor);
  if (other !== undefined) startOldEpoch(old, world, other.host);
  return world;
}

/** Undefined: the directory does not know itself as a member. */
function replay(old: World, host: Host): Survivor | undefined {
  const fail: Fail = old.fail;
  const machine = old.options.machine === "tiny" ? new TinyMachine(CLUSTER_VERSION_MAX) : createKonsulMachine();
  const { image } = host.log;
  const scheduler = new Scheduler();
  const clock: Pick<Clock, "now" | "defer"> = { now: () => scheduler.now, defer: (task) => scheduler.soon(task) };
  const snapshots = host.snapshots.copy(scheduler).open(OPEN_GATE, NO_HOOKS);
  let membership: Membership | undefined;
  const parts = { identity: host.identity, stored: image.toStored(0), snapshots, machine, clock };
  recover({ ...parts, note: () => undefined }, (restored) => {
    if (!restored.ok) fail("boots from what is durable", `${host.key}: ${restored.error}`);
    membership = restored.value.snapshot?.membership;
    checkKept(old, host, machine);
    for (const entry of restored.value.mustReset ? [] : image.entries) {
      if (entry.index <= machine.appliedIndex) continue;
      machine.apply(entry);
      if (entry.kind === "membership") membership = decodeMembership(entry.data);
      if (old.oracle.committed.at(entry.index)?.entry.chain === entry.chain) checkKept(old, host, machine);
    }
  });
  scheduler.run(Infinity, () => false);
  return membership?.members.has(host.key) === true ? { host, machine, membership } : undefined;
}

function checkKept({ oracle, fail }: World, { key }: Host, machine: SimulatedMachine): void {
  const known = oracle.committed.at(machine.appliedIndex);
  if (known === undefined || known.stateHash === machine.stateHash()) return;
  fail("recovery keeps the survivor's log", `${key} has another state at ${machine.appliedIndex} than was committed`);
}

/** An empty log and one snapshot, as `konsul recover` writes them. */
function writeDirectory(old: World, world: World, { host: from, machine, membership }: Survivor): void {
  const host = world.hosts[from.number];
  const member = membership.members.get(from.key);
  if (host === undefined || member === undefined) throw new RangeError("The survivor must be a member");
  // The linearizability check then demands these rows of the new cluster.
  for (let key = 0; key < WORKLOAD_KEYS_MAX; key += 1) world.history.replace(key, machine.readKey(key), -1);
  const { draft, frozen } = recoveredSnapshot({
    machine,
    identity: host.identity,
    member,
    term: from.log.image.hard.term,
    clusterVersion: membership.clusterVersion,
    random: () => world.random.float(),
  });
  const usedIndex = Math.max(old.oracle.committed.lastIndex, old.history.highestIndex);
  if (machine.stateIndex <= usedIndex) {
    world.fail("indexes do not repeat", `the recovered state is at ${machine.stateIndex}, used was ${usedIndex}`);
  }
  const parts: Uint8Array[] = [];
  for (let part = frozen.next(PART_BYTES); part !== undefined; part = frozen.next(PART_BYTES)) parts.push(part);
  frozen.release();
  host.wish = "voter";
  host.log.bootstrap(host.identity, { hard: { term: draft.term, vote: undefined }, entries: [] });
  world.oracle.beginAt(host.snapshots.put(draft, parts));
  world.ackedIndex = draft.index;
}
