import { CLUSTER_VERSION_MAX, memberKey, type Clock, type LogIndex, type MemberKey } from "../../src/base/index.ts";
import type { NodeStatus } from "../../src/node/index.ts";
import type { Member, Message, Persist, RaftCore, RequestOutcome } from "../../src/raft/index.ts";
import { memberOf, type Disk } from "../../src/raft/testing/fixtures.ts";
import type { History } from "./history.ts";

/** A data directory of a member. */
export interface Directory {
  readonly history: History;
  disk: Disk;
  /** Its earlier states, and the process that ran then. */
  readonly copies: { readonly disk: Disk; readonly boot: string; readonly startSeq: number }[];
  /** Set once it was replaced by an older copy: the index of the `check` entry that proves this, and its number. */
  proof?: { readonly index: LogIndex; readonly seq: number } | undefined;
  isRemoved?: boolean;
}

/** One start of a core. */
export interface Process {
  readonly core: RaftCore;
  readonly boot: string;
  readonly startSeq: number;
  /** Transactions that are not on disk yet, and the messages that wait for them. */
  readonly pending: Persist[];
  readonly held: { readonly message: Message; readonly after: number }[];
  /** The commit index at the start of each read that waits, by its number. */
  readonly readFloors: Map<number, LogIndex>;
  nextRead: number;
  readonly answers: Map<number, (outcome: RequestOutcome) => void>;
  /** The servers whose `hello` it has handled on the present connection. */
  readonly greeted: Set<Server>;
  timers: { readonly at: number; readonly task: Parameters<Clock["at"]>[1] }[];
  ticket: number;
  applied: LogIndex;
  wakeAt: number;
  /** Its disk finishes no transaction. */
  isSlow: boolean;
  /** It reads no message. */
  isDeaf: boolean;
  isFull: boolean;
}

/** A host. Without a directory it is empty, and waits to be admitted. */
export class Server {
  readonly id: string;
  incarnation: string;
  directory: Directory | undefined;
  process: Process | undefined;
  /**
   * The number of a read that waited when the last process ended. Its client asks again once there is a leader, and
   * the new process happens to use the same number.
   */
  lostRead: number | undefined;

  constructor(id: string, incarnation: string) {
    this.id = id;
    this.incarnation = incarnation;
  }

  get key(): MemberKey {
    return memberKey(this.id, this.incarnation);
  }

  get member(): Member {
    return memberOf(this.id, { incarnation: this.incarnation, commandVersion: CLUSTER_VERSION_MAX });
  }

  /** A member whose directory has lost nothing. */
  isIntactIn(history: History): boolean {
    return this.directory?.history === history && this.directory.proof === undefined;
  }

  status(now: number): NodeStatus {
    const core = this.process!.core.status();
    return { condition: { kind: "running" }, core, isDiskFull: false, self: this.key, leaderCommit: core.commit, now };
  }
}

export function copyOf(disk: Disk): Disk {
  return { ...disk, entries: [...disk.entries] };
}
