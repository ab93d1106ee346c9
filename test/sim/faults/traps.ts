import type { FaultBody } from "./fault.ts";

type SendTrap = Extract<FaultBody, { kind: "crash-at-send" }>;
type SyncTrap = Extract<FaultBody, { kind: "crash-at-sync" }>;
type SnapshotTrap = Extract<FaultBody, { kind: "crash-at-snapshot" }>;
export type Trap = SendTrap | SyncTrap | SnapshotTrap;

/** Kills a process at a chosen moment: around a send, a sync, or a step of a snapshot. Each trap snaps once. */
export class Traps {
  /** Kills the running process. With `isInside` it throws, to unwind the stack of the process. */
  readonly #kill: (downMs: number, isInside: boolean) => void;
  readonly #onSnap: (what: "send" | "before sync" | "after sync" | "snapshot write" | "snapshot") => void;
  #send: SendTrap | undefined;
  #sync: { readonly trap: SyncTrap; left: number } | undefined;
  #snapshot: SnapshotTrap | undefined;
  readonly #snapped = new WeakSet<Trap>();

  constructor(
    kill: (downMs: number, isInside: boolean) => void,
    onSnap: (what: "send" | "before sync" | "after sync" | "snapshot write" | "snapshot") => void,
  ) {
    this.#kill = kill;
    this.#onSnap = onSnap;
  }

  /** It replaces a trap of its kind. */
  set(trap: Trap): void {
    if (trap.kind === "crash-at-send") this.#send = trap;
    else if (trap.kind === "crash-at-sync") this.#sync = { trap, left: trap.countdown };
    else this.#snapshot = trap;
  }

  stateOf(trap: Trap): "set" | "snapped" | "removed" {
    if (this.#snapped.has(trap)) return "snapped";
    return [this.#send, this.#sync?.trap, this.#snapshot].includes(trap) ? "set" : "removed";
  }

  clear(): void {
    this.#send = undefined;
    this.#sync = undefined;
    this.#snapshot = undefined;
  }

  beforeSend(kind: string): void {
    const trap = this.#send;
    if (trap === undefined || trap.message !== kind || trap.isSent) return;
    this.#send = undefined;
    this.#onSnap("send");
    this.#snapped.add(trap);
    this.#kill(trap.downMs, true);
  }

  onSent(kind: string): void {
    const trap = this.#send;
    if (trap === undefined || trap.message !== kind || !trap.isSent) return;
    this.#send = undefined;
    this.#onSnap("send");
    this.#snapped.add(trap);
    this.#kill(trap.downMs, true);
  }

  beforeSync(): boolean {
    return this.#atSync("before");
  }

  afterSync(): boolean {
    return this.#atSync("after");
  }

  atSnapshot(moment: SnapshotTrap["moment"]): boolean {
    const trap = this.#snapshot;
    if (trap === undefined || trap.moment !== moment) return false;
    this.#snapshot = undefined;
    this.#onSnap(moment === "write" ? "snapshot write" : "snapshot");
    this.#snapped.add(trap);
    this.#kill(trap.downMs, false);
    return true;
  }

  #atSync(moment: SyncTrap["moment"]): boolean {
    const sync = this.#sync;
    if (sync === undefined || sync.trap.moment !== moment) return false;
    if (sync.left > 0) {
      sync.left -= 1;
      return false;
    }
    this.#sync = undefined;
    this.#onSnap(moment === "before" ? "before sync" : "after sync");
    this.#snapped.add(sync.trap);
    this.#kill(sync.trap.downMs, false);
    return true;
  }
}
