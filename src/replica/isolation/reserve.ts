// Above `limits.max_state_bytes` lies a reserve, of which each application gets a share. So the one that has filled the
// state is soon rejected, and the small writes of the others go on. Every server counts, so that a new leader knows the
// shares. Only the leader decides, before it proposes.
import { decodeEntryData, writerOf, type Writer } from "../../fsm/index.ts";
import type { Proposal } from "../writes/forward-wire.ts";
import { addsOnlyOverhead } from "../writes/full-state.ts";
import type { WriteRefusal } from "../outcome.ts";
import type { ReplicaOptions } from "../replica-options.ts";
import { Shares } from "./shares.ts";

const MIB = 1024 * 1024;
const RESERVE = { share: 1 / 16, bytesMin: MIB, bytesMax: 32 * MIB };
/** The writes that cross the limit are admitted whole. Up to this size, they leave the reserve to the others. */
const OVERSHOOT_BYTES_MAX = 2 * MIB;
/** What the rows of a small write take besides its command, with the result of its idempotency key. */
const OVERHEAD_BYTES = 1024;
/** For logins, and for deletes of nothing, even if the reserve is used up: an operator must get in. */
const FLOOR_BYTES = 16 * 1024;

export function reserveBytesOf(stateBytesMax: number): number {
  return Math.min(Math.max(stateBytesMax * RESERVE.share, RESERVE.bytesMin), RESERVE.bytesMax);
}

/** The space of a write that has no outcome yet. */
export interface Reservation {
  readonly kind: "reservation";
  readonly bytes: number;
  /** Undefined: it was admitted below the limit. */
  readonly application: string | undefined;
}

const NO_RESERVATION: Reservation = { kind: "reservation", bytes: 0, application: undefined };

/** Admits writes to the state, up to its limit and then by their applications' shares. */
export class Reserve {
  readonly #options: Pick<ReplicaOptions, "fsm" | "limits" | "applicationOf">;
  readonly #applied = new Shares();
  readonly #pending = new Shares();
  #pendingBytes = 0;
  /** Where the reserve begins; undefined: the state is below its limit. */
  #base: number | undefined;

  constructor(options: Pick<ReplicaOptions, "fsm" | "limits" | "applicationOf">) {
    this.#options = options;
    options.fsm.onGrowth((writer, bytes) => {
      if (this.#measure() !== undefined) this.#applied.add(this.#keyOf(writer), bytes);
    });
    options.fsm.onRestored(() => this.#forget());
  }

  /** A reservation must be given back when its write has an outcome. */
  take(proposal: Proposal): Reservation | WriteRefusal {
    const { fsm, limits, applicationOf } = this.#options;
    const { command, isGrowing } = proposal;
    const base = this.#measure();
    if (!isGrowing && base === undefined) return NO_RESERVATION;
    const stateBytes = fsm.stateBytes();
    const { stateBytesMax } = limits;
    const bytes = command.length + (applicationOf === undefined ? 0 : OVERHEAD_BYTES);
    const isAtLimit = stateBytes + this.#pendingBytes >= stateBytesMax;
    if (isGrowing && !isAtLimit) return this.#reserve(undefined, bytes);
    // Below the limit, pending writes may fill the state, or only replace values. A retry finds out.
    const refusal: WriteRefusal =
      base === undefined ? { kind: "overloaded" } : { kind: "state-full", stateBytes, stateBytesMax };
    if (isGrowing && applicationOf === undefined) return refusal;
    const entry = decodeEntryData(command);
    if (entry === undefined) return isGrowing ? refusal : NO_RESERVATION;
    if (!isGrowing && !addsOnlyOverhead(entry.command, fsm)) return NO_RESERVATION;
    const application = applicationOf?.(writerOf(entry));
    const key = application?.key ?? "";
    const free = (base ?? stateBytesMax) + reserveBytesOf(stateBytesMax) - stateBytes - this.#pendingBytes;
    if (this.#applied.admits(key, this.#pending.of(key) + bytes, free, isGrowing ? 0 : FLOOR_BYTES))
      return this.#reserve(key, bytes);
    if (refusal.kind !== "state-full") return refusal;
    return application === undefined ? refusal : { ...refusal, application: application.name };
  }

  giveBack({ application, bytes }: Reservation): void {
    this.#pendingBytes -= bytes;
    if (application !== undefined) this.#pending.add(application, -bytes);
  }

  #reserve(application: string | undefined, bytes: number): Reservation {
    this.#pendingBytes += bytes;
    if (application !== undefined) this.#pending.add(application, bytes);
    return { kind: "reservation", bytes, application };
  }

  #measure(): number | undefined {
    const { fsm, limits } = this.#options;
    const stateBytes = fsm.stateBytes();
    if (stateBytes >= limits.stateBytesMax)
      this.#base = Math.min(this.#base ?? stateBytes, limits.stateBytesMax + OVERSHOOT_BYTES_MAX);
    else this.#forget();
    return this.#base;
  }

  #forget(): void {
    this.#base = undefined;
    this.#applied.clear();
  }

  #keyOf(writer: Writer): string {
    return this.#options.applicationOf?.(writer)?.key ?? "";
  }
}
