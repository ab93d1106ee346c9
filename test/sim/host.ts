import { CLUSTER_VERSION_MAX, memberKey, type Incarnation, type MemberKey, type Prng } from "../../src/base/index.ts";
import type { Identity } from "../../src/node/index.ts";
import { chainStart, type Entry, type Member, type Role } from "../../src/raft/index.ts";
import { LogDisk } from "./disk/log-disk.ts";
import { LogImage } from "./disk/log-image.ts";
import { isMarred } from "./disk/marred.ts";
import { SnapshotDisk } from "./disk/snapshot-disk.ts";
import { Traps } from "./faults/traps.ts";
import { MachineClock } from "./machine-clock.ts";
import { Process, ProcessDied } from "./process.ts";
import type { Machine, Stage } from "./stage.ts";

/** The highest command version that each of the two releases understands. Every machine starts with the old release. */
export const OLD_VERSION = 1;
export const NEW_VERSION = 2;
/** That of a cluster with machines, which begins with it. */
export const MACHINES_VERSION = 3;

/** The role that the operator wants for this machine. */
export type Wish = "voter" | "learner" | "absent";

function roleOf(role: Role | undefined): "leader" | "candidate" | "follower" | "none" {
  if (role === "candidate" || role === "pre-candidate") return "candidate";
  return role === "leader" || role === "follower" ? role : "none";
}

function firstVersionOf({ life, hasMachines }: Stage["options"]): number {
  if (life !== undefined) return CLUSTER_VERSION_MAX;
  return hasMachines === true ? MACHINES_VERSION : OLD_VERSION;
}

/** A data folder at one moment. */
export interface FolderCopy {
  readonly key: MemberKey;
  readonly identity: Identity;
  readonly log: LogImage;
  readonly snapshots: SnapshotDisk;
}

/** One machine: a clock, disks, and at most one process. */
export class Host implements Machine {
  readonly number: number;
  /** Stored on its disk; only a wipe gives it another one. */
  id: string;
  readonly clock: MachineClock;
  readonly traps: Traps;
  log: LogDisk;
  snapshots: SnapshotDisk;
  key: MemberKey;
  incarnation: Incarnation;
  wish: Wish;
  /** Command version of the installed release. The next start uses it. */
  commandVersion: number;
  process: Process | undefined;
  /** The machine has power. Without a process it refuses connections. */
  isOn = true;
  /** The disk broke a promise or lost its content: this pair never comes back. */
  isLost = false;
  /**
   * The folder is an older copy. The other members must notice and tell this one, which then returns as a new
   * incarnation.
   */
  isRolledBack = false;
  /** A member that a snapshot healed after it was resumed. A reply that showed its loss may still be on its way. */
  healedKey: MemberKey | undefined;
  isWrittenAnew = false;
  /** No start succeeds while this is set. */
  isHeldDown = false;
  /** The cluster whose data it found untrusted, until it has joined again; empty: none. */
  formerCluster = "";
  removedKey: MemberKey | undefined;
  /** The log is behind its witness. The next start finds that. */
  #isBehindWitness = false;
  /** The disks as they were before the wipe. A fault may bring them back. */
  former: (FolderCopy & { readonly role: ReturnType<typeof roleOf> }) | undefined;
  readonly #world: Stage;
  readonly #random: Prng;
  #restartAt: number | undefined;
  /** The next start resumes this process from a memory snapshot. */
  #resumed: Process | undefined;

  constructor(world: Stage, number: number, setup: { readonly random: Prng; readonly wish: Wish }) {
    this.#world = world;
    this.number = number;
    this.id = `n${number}`;
    this.wish = setup.wish;
    this.commandVersion = firstVersionOf(world.options);
    this.#random = setup.random;
    const { driftMax } = world.options;
    this.clock = new MachineClock(world.scheduler, {
      rate: 1 + (this.#random.float() * 2 - 1) * driftMax,
      offset: this.#random.float() * 1e6,
    });
    this.traps = new Traps(
      (downMs, isInside) => {
        this.kill(downMs, false);
        if (isInside) throw new ProcessDied();
      },
      (what) => this.#onSnap(what),
    );
    this.incarnation = world.mint();
    this.key = memberKey(this.id, this.incarnation);
    this.log = this.#newLog();
    this.snapshots = this.#newSnapshots();
  }

  get role(): ReturnType<typeof roleOf> {
    return roleOf(this.process?.status()?.role);
  }

  get isUp(): boolean {
    return this.process !== undefined;
  }

  /** A server runs. It has no node before it has joined. */
  get isRunning(): boolean {
    return this.isUp || this.#world.agents?.isRunning(this.number) === true;
  }

  get hasIdentity(): boolean {
    return this.log.image.identity !== undefined;
  }

  get isPristine(): boolean {
    return !this.hasIdentity && this.formerCluster === "";
  }

  member(admitted = 0): Member {
    return {
      id: this.id,
      incarnation: this.incarnation,
      name: this.id,
      address: `host${this.number}:7000`,
      httpAddress: "",
      zone: "",
      version: "1.0.0",
      commandVersion: this.commandVersion,
      nonVoter: false,
      admitted,
      publicKey: "",
    };
  }

  get identity(): Identity {
    const { clusterId, epoch } = this.#world;
    return { clusterId, epoch, nodeId: this.id, incarnation: this.incarnation, peerSecret: "" };
  }

  /** Prepares the folder of a new node: an identity, and the first entry if the node founds the cluster. */
  prepare(first: readonly Entry[]): void {
    this.log.bootstrap(this.identity, { hard: { term: first.length > 0 ? 1 : 0, vote: undefined }, entries: first });
    this.formerCluster = "";
  }

  start(): void {
    // The mark "untrusted" outlives the process: a node never starts on a broken disk again, only on a wiped one.
    if (this.isRunning || this.isHeldDown || this.log.isBroken) return;
    if (this.#isBehindWitness || !this.#hasWholeLog()) return this.#wipeLater(0);
    this.#restartAt = undefined;
    this.isOn = true;
    // An incarnation is stored only with the identity.
    if (!this.hasIdentity) this.#reincarnate();
    this.#world.agents?.start(this.number);
    if (this.hasIdentity) this.openNode();
  }

  openNode(): void {
    const resumed = this.#resumed;
    this.#resumed = undefined;
    const boot = resumed?.boot ?? this.#world.mint();
    const process = new Process(this.#world, this, { boot, resumed, random: this.#random.fork() });
    this.process = process;
    process.open(this.identity);
  }

  /** kill -9 or a power cut. After a power cut peers get no notice, and the machine is silent until it is back. */
  kill(downMs: number, isPowerCut: boolean): void {
    const { process } = this;
    const hasAgent = this.#world.agents?.stop(this.number) === true;
    if (process === undefined && !hasAgent) return;
    this.isOn = !isPowerCut;
    if (process === undefined) {
      this.#world.marks.hit("crash before joining");
      return this.#startLater(downMs);
    }
    this.process = undefined;
    const { marks, trace, scheduler } = this.#world;
    trace.line(scheduler.now, () => `${this.key} dies for ${downMs.toFixed(1)} ms${isPowerCut ? ", power cut" : ""}`);
    this.traps.clear();
    this.#markDeath(process);
    process.die();
    process.transport.hangUp(!isPowerCut);
    const fate = this.log.crash();
    if (fate === "kept") marks.hit("crash with unsynced transaction kept");
    if (fate === "lost") marks.hit("crash with unsynced transaction lost");
    this.snapshots.crash();
    if (downMs < 5) marks.hit("restart within a tick");
    this.#world.onDied(process);
    this.#startLater(downMs);
  }

  /** Installs another release and starts it. */
  install(commandVersion: number, downMs: number): void {
    this.commandVersion = commandVersion;
    this.kill(downMs, false);
  }

  #markDeath(process: Process): void {
    const { marks } = this.#world;
    const status = process.status();
    if (this.log.isTrimming) marks.hit("crash between snapshot and log trim");
    if (status === undefined) return;
    if (status.commit > process.applied) marks.hit("crash between commit and apply");
    if (status.role === "leader" && status.membershipIndex > status.commit) {
      marks.hit("leader crashed with a membership not committed");
    }
  }

  /** The process ended on request. */
  onStopped(process: Process, downMs: number): void {
    if (this.process !== process) return;
    this.kill(downMs, false);
  }

  /** Deletes all data on the disks. The machine returns as a new incarnation. */
  wipe(downMs: number): void {
    const { role } = this;
    this.kill(downMs, false);
    this.former = this.isLost || !this.hasIdentity ? undefined : { ...this.copyFolder(this.log.image), role };
    this.isLost = false;
    this.isRolledBack = false;
    this.#isBehindWitness = false;
    this.#resumed = undefined;
    this.formerCluster = "";
    this.#world.marks.hit("wiped disk returned");
    this.incarnation = this.#world.mint();
    this.key = memberKey(this.id, this.incarnation);
    this.log = this.#newLog();
    this.snapshots = this.#newSnapshots();
    if (this.#world.agents === undefined) this.prepare([]);
    this.#startLater(downMs);
  }

  #reincarnate(): void {
    this.incarnation = this.#world.mint();
    this.key = memberKey(this.id, this.incarnation);
    this.#world.oracle.onDisk(this.key, this.log.image);
  }

  /** The next start finds the folder of a failed disk whole. The others may send it all data anew nevertheless. */
  startWhole(isFailedKept: boolean): void {
    this.kill(1, false);
    this.log.writeAnew(isFailedKept);
    this.isLost = false;
    this.isWrittenAnew = true;
    this.start();
  }

  /** The node found that its disk cannot be trusted, and no longer counts. The operator wipes the disk later. */
  onUntrusted(reason: string): void {
    this.isLost = true;
    this.#world.onUntrusted(this, reason);
    if (!this.log.isBroken) this.#wipeLater(200);
  }

  get isMarred(): boolean {
    return isMarred(this.log.image, this.snapshots);
  }

  #hasWholeLog(): boolean {
    const { marks } = this.#world;
    const found = this.log.inspect(this.snapshots.listWhole());
    if (found === "purged") marks.hit("damaged entries removed at the start");
    if (found !== "untrusted") return true;
    marks.hit("damaged log not trusted");
    this.isLost = true;
    return false;
  }

  /** No snapshot is readable. As the agent does, the machine starts anew and copies the data of the others. */
  onNothingToRestore(): void {
    this.#world.marks.hit("all snapshots rotten");
    this.isLost = true;
    this.kill(1e9, false);
    this.#wipeLater(0);
  }

  /** A copy of the whole folder, as a power cut would leave it now. */
  copyFolder(image = this.log.image.copy()): FolderCopy {
    return { key: this.key, identity: this.identity, log: image, snapshots: this.snapshots.copy() };
  }

  /** Puts the folder back to an older copy, as restoring a virtual machine's snapshot does; with `resumed`, its memory too. */
  putBack(copy: FolderCopy, downMs: number, resumed?: Process): void {
    this.kill(downMs, true);
    this.#resumed = resumed;
    this.isLost = true;
    this.isRolledBack = true;
    this.#world.oracle.onForgotten(this.key);
    this.#world.marks.hit("folder put back");
    this.log = this.#newLog(copy.log);
    this.snapshots = copy.snapshots;
    this.#startLater(downMs);
  }

  /**
   * Cuts the power; the disk then lacks transactions that it had reported as durable. False: there is nothing to lose.
   */
  loseTransactions(before: LogImage | undefined, downMs: number): boolean {
    if (before === undefined) return false;
    this.kill(downMs, true);
    this.isLost = true;
    this.#isBehindWitness = true;
    this.#world.marks.hit("transactions found missing");
    this.log = this.#newLog(before);
    this.#startLater(downMs);
    return true;
  }

  /** The members let the machine in again once it is empty. */
  #wipeLater(afterMs: number): void {
    const { key } = this;
    this.#world.scheduler.after(afterMs, () => {
      if (this.key !== key) return;
      this.wipe(0);
      if (this.#world.agents !== undefined) this.formerCluster = this.#world.clusterId;
    });
  }

  #startLater(downMs: number): void {
    const { scheduler } = this.#world;
    const at = scheduler.now + downMs;
    this.#restartAt = at;
    scheduler.at(at, () => {
      if (this.#restartAt === at) this.start();
    });
  }

  /** The oracle keeps the pair's former disk if a copy is found: the pair has acknowledged more than the copy shows. */
  #newLog(found?: LogImage): LogDisk {
    const { scheduler, options, clusterId, epoch, oracle } = this.#world;
    const image = found ?? new LogImage(chainStart(clusterId, epoch));
    if (found === undefined) oracle.onDisk(this.key, image);
    return new LogDisk(scheduler, options.disk, {
      random: this.#random.fork(),
      image,
      tailBytesMax: options.raftLimits.cacheBytesMax,
    });
  }

  #newSnapshots(): SnapshotDisk {
    const { scheduler, options } = this.#world;
    return new SnapshotDisk(scheduler, this.#random.fork(), options.disk.syncMsMax);
  }

  #onSnap(what: "send" | "before sync" | "after sync" | "snapshot write" | "snapshot"): void {
    const { marks } = this.#world;
    if (what === "send") marks.hit("crash at a chosen send");
    else if (what === "before sync") marks.hit("crash before fsync");
    else if (what === "after sync") marks.hit("crash between fsync and acknowledgement");
    else marks.hit("crash in snapshot write");
  }
}
