import type { ClusterId, Epoch, MemberKey } from "../../src/base/index.ts";
import type { Entry, Message, Observation } from "../../src/raft/index.ts";
import type { RaftNode } from "../../src/node/index.ts";
import type { LogDisk } from "./disk/log-disk.ts";
import type { SnapshotDisk } from "./disk/snapshot-disk.ts";
import type { Traps } from "./faults/traps.ts";
import type { Gate } from "./gate.ts";
import type { Fail } from "./invariants/reporter.ts";
import type { MachineClock } from "./machine-clock.ts";
import type { Marks } from "./marks.ts";
import type { Network } from "./network/network.ts";
import type { Observed, Oracle } from "./oracle.ts";
import type { Ledger } from "./registry/ledger.ts";
import type { Members } from "./registry/member-calls.ts";
import type { Scheduler } from "./scheduler.ts";
import type { SwarmOptions } from "./swarm.ts";
import type { Trace } from "./trace.ts";
import type { SimulatedMachine } from "./workload/tiny-machine.ts";

/** A machine, as its process sees it. */
export interface Machine {
  readonly number: number;
  readonly id: string;
  readonly key: MemberKey;
  readonly clock: MachineClock;
  readonly traps: Traps;
  readonly log: LogDisk;
  readonly snapshots: SnapshotDisk;
  readonly isRolledBack: boolean;
  /** It was started again after a failed sync. */
  readonly isWrittenAnew: boolean;
  readonly healedKey?: MemberKey | undefined;
  /** The pair that the folder knows to be removed from the cluster. */
  removedKey: MemberKey | undefined;
  readonly commandVersion: number;
  kill(downMs: number, isPowerCut: boolean): void;
  onUntrusted(reason: string): void;
  /** Part of its disks is unreadable, and no snapshot replaces it. */
  readonly isMarred: boolean;
  onNothingToRestore(): void;
}

/** A process, as the others see it. */
export interface Running extends Gate, Observed {
  readonly host: Machine;
  readonly machine: SimulatedMachine;
  readonly node: RaftNode | undefined;
  readonly isPaused: boolean;
  readonly lastPauseEnd: number;
  /** The term in which this process believes to lead. */
  ledTerm: number | undefined;
  candidateTerm: number;
  /** Number of elections in a row in which it campaigned. */
  candidacies: number;
  ledSince: number;
  checkStatus(): void;
}

/** An extra process beside the regular one of its machine. */
export interface Beside {
  readonly log: LogDisk;
  readonly process: Running | undefined;
  kill(): void;
}

/** The servers around the nodes, by the number of their machine. One without an identity bootstraps or joins. */
export interface Agents {
  start(number: number): void;
  /** False: it did not run. */
  stop(number: number): boolean;
  isRunning(number: number): boolean;
}

/** The world, as machines and processes use it. */
export interface Stage {
  readonly options: SwarmOptions;
  readonly scheduler: Scheduler;
  readonly marks: Marks;
  readonly trace: Trace;
  readonly fail: Fail;
  readonly oracle: Oracle;
  readonly ledger: Ledger;
  readonly network: Network;
  readonly hosts: Members["hosts"];
  readonly clusterId: ClusterId;
  readonly epoch: Epoch;
  /** Undefined: the operator hands out identities, and adds the members. */
  readonly agents: Agents | undefined;
  /** A unique id of 16 hex digits. */
  mint(): string;
  /** Called after every step of a process. */
  onStep(process: Running): void;
  onSend(process: Running, message: Message): void;
  onObservation(process: Running, observation: Observation): void;
  onApplied(entry: Entry, result: unknown): void;
  onStarted(process: Running): void;
  onDied(process: Running): void;
  onUntrusted(host: Machine, reason: string): void;
}

/** A client, as the world sees it. */
export interface Caller {
  readonly isStopped: boolean;
  stop(): void;
  onDied(process: Running): void;
  /** Whether the client waits for a read from this process. */
  isReadingFrom(process: Running): boolean;
}
