// Decides whether this server proposes a command. A rejected command has changed nothing. The checks are, in order:
// 1. The server is not stopping.
// 2. A single voter has space for a log entry. For a command that adds data, a majority of the disks has space.
// 3. The state has room. The command gets a reservation: its bytes count as used until the write has an outcome, so
//    that concurrent writes cannot overfill the state.
// 4. For a command that adds data, the leader is not short of memory.
// 5. The cluster version supports the command.
// Only the leader makes the last two checks. On any other server, the Raft node rejects the proposal afterwards.
import { CLUSTER_VERSION_MIN } from "../../base/index.ts";
import type { Proposal } from "./forward-wire.ts";
import type { WriteRefusal } from "../outcome.ts";
import type { ReplicaOptions } from "../replica-options.ts";
import { Reserve, type Reservation } from "../isolation/reserve.ts";

export class Admission {
  readonly #options: ReplicaOptions;
  readonly #reserve: Reserve;
  #knownVersion = 0;
  isStopping = false;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.#reserve = new Reserve(options);
  }

  /** The command's space in the state, which `release` gives back, or why it is rejected without being proposed. */
  admit(proposal: Proposal): Reservation | WriteRefusal {
    const { node, disk, memory } = this.#options;
    const { needs, isGrowing } = proposal;
    if (this.isStopping) return { kind: "shutting-down" };
    // A single voter could not store the entry, and the write would end with an unknown outcome. A leader that has
    // other voters transfers leadership instead.
    if (disk?.isOut() === true && node.status().core.membership.voters.length === 1) return { kind: "disk-full" };
    if (isGrowing && disk?.isQuorumFull() === true) return { kind: "disk-full", takesDeletes: true };
    const reservation = this.#reserve.take(proposal);
    if (reservation.kind !== "reservation" || node.leadingTerm() === undefined) return reservation;
    const isShortOfMemory = isGrowing && memory?.isShort === true;
    if (!isShortOfMemory && (needs <= CLUSTER_VERSION_MIN || this.#hasVersion(needs))) return reservation;
    this.release(reservation);
    if (isShortOfMemory) return { kind: "overloaded", isShortOfMemory };
    // A new cluster has its version once its first entry is committed, so a retry will succeed.
    if (node.status().core.membership.clusterVersion >= needs) return { kind: "no-leader" };
    return { kind: "cluster-version", needs, has: this.#knownVersion };
  }

  release(reservation: Reservation): void {
    this.#reserve.giveBack(reservation);
  }

  /** The committed cluster version never falls, so most writes need not read the node's status. */
  #hasVersion(version: number): boolean {
    if (this.#knownVersion < version)
      this.#knownVersion = this.#options.node.status().core.committedMembership.clusterVersion;
    return this.#knownVersion >= version;
  }
}
