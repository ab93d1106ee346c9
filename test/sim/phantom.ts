import type { Incarnation, MemberKey, Prng } from "../../src/base/index.ts";
import { Traps } from "./faults/traps.ts";
import type { FolderCopy, Host } from "./host.ts";
import { LogDisk } from "./disk/log-disk.ts";
import { isMarred } from "./disk/marred.ts";
import type { SnapshotDisk } from "./disk/snapshot-disk.ts";
import type { MachineClock } from "./machine-clock.ts";
import { Connection } from "./network/connection.ts";
import { Process } from "./process.ts";
import type { Machine, Stage } from "./stage.ts";
import type { World } from "./world.ts";

/** An extra process beside the regular one of its machine, on its own folder. Peers cannot dial it. */
export class Phantom implements Machine {
  readonly number: number;
  readonly id: string;
  readonly key: MemberKey;
  readonly incarnation: Incarnation;
  readonly clock: MachineClock;
  readonly traps = new Traps(
    () => undefined,
    () => undefined,
  );
  readonly log: LogDisk;
  readonly snapshots: SnapshotDisk;
  readonly isRolledBack = false;
  readonly commandVersion: number;
  readonly #world: World;
  readonly #stage: Stage;
  readonly #identity: FolderCopy["identity"];
  readonly #random: Prng;
  process: Process | undefined;

  /** `stage`: where it is judged, if it belongs to another cluster than the world's. */
  constructor(world: World, host: Host, { key, identity, log, snapshots }: FolderCopy, stage: Stage = world) {
    this.#stage = stage;
    this.#world = world;
    this.number = host.number;
    this.id = host.id;
    this.key = key;
    this.incarnation = identity.incarnation;
    this.clock = host.clock;
    this.commandVersion = host.commandVersion;
    this.#identity = identity;
    this.#random = world.random.fork();
    this.log = new LogDisk(world.scheduler, world.options.disk, {
      random: this.#random.fork(),
      image: log,
      tailBytesMax: world.options.raftLimits.cacheBytesMax,
    });
    this.snapshots = snapshots;
  }

  /** The copy of a folder includes its rot. */
  get isMarred(): boolean {
    return isMarred(this.log.image, this.snapshots);
  }

  start(setup: { readonly isDialing: boolean; readonly onStarted?: () => void }): void {
    const process = new Process(this.#stage, this, { boot: this.#world.mint(), random: this.#random.fork(), ...setup });
    this.process = process;
    if (this.#stage === this.#world) this.#world.phantoms.add(this);
    process.open(this.#identity);
  }

  kill(): void {
    const { process } = this;
    if (process === undefined) return;
    this.process = undefined;
    this.#world.phantoms.delete(this);
    process.die();
    process.transport.hangUp(true);
  }

  readonly isWrittenAnew = false;
  removedKey: MemberKey | undefined;

  onNothingToRestore(): void {
    this.kill();
  }

  /** The node was told that it must not count. */
  onUntrusted(): void {
    this.#world.scheduler.soon(() => this.kill());
  }
}

/**
 * Starts a copy of a live machine's folder beside the machine. Every peer of the original is connected with the clone
 * too, for as long as both live: a peer that only ever saw one of them could not notice the clone.
 */
export function startClone(world: World, host: Host, forMs: number): boolean {
  const { process } = host;
  const wires = process?.transport.openWires() ?? [];
  if (process === undefined || process.isPaused || wires.length === 0 || world.network.clones.has(process.transport))
    return false;
  world.oracle.onForgotten(host.key);
  const clone = new Phantom(world, host, host.copyFolder());
  clone.start({
    isDialing: false,
    onStarted: () => {
      const { transport } = clone.process ?? {};
      if (transport === undefined || host.process !== process) return clone.kill();
      world.marks.hit("clone of a live process");
      for (const wire of process.transport.openWires()) {
        const other = wire.other(process.transport);
        const connection = new Connection(transport, other);
        transport.accept(connection);
        other.accept(connection);
      }
    },
  });
  world.network.clones.set(process.transport, () => {
    // This line must come first: each wire closed below asks for the end of the clone again.
    world.network.clones.delete(process.transport);
    const { transport } = clone.process ?? {};
    for (const wire of transport?.openWires() ?? []) if (transport !== undefined) wire.other(transport).close(wire);
    clone.kill();
  });
  world.scheduler.after(forMs, () => world.network.clones.get(process.transport)?.());
  return true;
}

/** Starts the disks that this machine had before it was wiped. */
export function startFormer(world: World, host: Host, forMs: number): boolean {
  const { former } = host;
  if (former === undefined) return false;
  host.former = undefined;
  world.marks.hit("former disk returned");
  const phantom = new Phantom(world, host, former);
  phantom.start({ isDialing: true });
  world.scheduler.after(forMs + 1000, () => phantom.kill());
  return true;
}
