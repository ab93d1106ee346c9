import { drainMicrotasks } from "bun:jsc";
import { CLUSTER_VERSION_MAX, createPrng, type MemberKey } from "../../src/base/index.ts";
import { createCore, type Effects, type Message, type Observation, type RequestOutcome } from "../../src/raft/index.ts";
import type { Happening } from "../../src/raft/testing/cluster.ts";
import { optionsFor, writeToDisk } from "../../src/raft/testing/fixtures.ts";
import { Violation, type History } from "./history.ts";
import { copyOf, Server, type Directory, type Process } from "./server.ts";

/** More deliveries than this at one instant are a loop. */
const HOPS_MAX = 3000;

interface Delivery {
  readonly from: Server;
  readonly to: Server;
  readonly event: Happening;
}

/** Real cores, with disks, ordered links and one clock. A broken promise throws a {@link Violation}. */
export class World {
  readonly servers: readonly Server[];
  /** The newest epoch. */
  history!: History;
  now = 0;
  /** Runs for each new process. */
  onStart: (server: Server) => void = () => undefined;
  trace: ((line: string) => void) | undefined;
  #cut: readonly string[] = [];
  #queue: Delivery[] = [];
  readonly #links = new Set<string>();
  #serial = 0;

  constructor(ids: readonly string[]) {
    this.servers = ids.map((id) => new Server(id, this.mint()));
  }

  /** A unique ID of 16 hex digits. */
  mint(): string {
    this.#serial += 1;
    return this.#serial.toString(16).padStart(16, "0");
  }

  /** There may be several, in different terms or epochs. The newest is the first. */
  leader(choice = 0): Server | undefined {
    const leaders = this.servers
      .filter(({ process }) => process?.core.leadingTerm !== undefined)
      .toSorted((a, b) => b.process!.core.term - a.process!.core.term);
    return leaders[choice % leaders.length];
  }

  isCut(a: Server, b: Server): boolean {
    return this.#cut.includes(a.id + b.id) || this.#cut.includes(b.id + a.id);
  }

  isLinked(a: Server, b: Server): boolean {
    return this.#links.has(a.id + b.id);
  }

  get cut(): readonly string[] {
    return this.#cut;
  }

  setCut(links: readonly string[]): void {
    this.#cut = links;
    this.#connect();
  }

  /** Starts a process, if the server has a directory and none runs. `resumed`: it is this earlier one. */
  start(server: Server, resumed?: Pick<Process, "boot" | "startSeq">): void {
    const { directory, id, key } = server;
    if (directory === undefined || server.process !== undefined) return;
    const { disk, history, isRemoved = false } = directory;
    const { boot, startSeq } = resumed ?? { boot: `${id}-${(this.#serial += 1)}`, startSeq: disk.seq };
    const prng = createPrng(this.#serial);
    const own = { self: key, boot, now: this.now, random: () => prng.float(), commandVersion: CLUSTER_VERSION_MAX };
    history.onAppended(disk.entries);
    server.process = {
      core: createCore(optionsFor(id, disk, { ...own, ...history.cluster, isRemoved })),
      boot,
      startSeq,
      pending: [],
      held: [],
      readFloors: new Map(),
      nextRead: server.lostRead ?? 0,
      answers: new Map(),
      greeted: new Set(),
      timers: [],
      ticket: 0,
      applied: disk.snapshot?.index ?? 0,
      wakeAt: this.now,
      isSlow: false,
      isDeaf: false,
      isFull: false,
    };
    this.onStart(server);
    this.#connect();
  }

  /** Transactions that are not on disk are lost. */
  crash(server: Server): void {
    const boot = server.process?.boot;
    if (boot === undefined) return;
    [server.lostRead] = server.process!.readFloors.keys();
    server.process = undefined;
    this.#connect(boot);
  }

  /** The server is empty afterwards, with a new incarnation. */
  wipe(server: Server): void {
    this.crash(server);
    server.directory = undefined;
    server.incarnation = this.mint();
  }

  read(server: Server): void {
    const { process, directory } = server;
    const request = process!.nextRead++;
    process!.readFloors.set(request, directory!.history.commit);
    this.step(server, { kind: "read", request });
  }

  /** Asks for a change or a transfer, and tells `done` its outcome. */
  request(server: Server, event: object, done: (outcome: RequestOutcome) => void = () => undefined): void {
    const request = 1_000_000 + (this.#serial += 1);
    server.process!.answers.set(request, done);
    this.step(server, { ...event, request } as Happening);
  }

  step(server: Server, event: Happening): void {
    const { process, directory } = server;
    if (process === undefined) return;
    this.trace?.(`${this.now} ${process.boot} ${JSON.stringify(event, brief)}`);
    const effects = process.core.step({ ...event, now: this.now });
    process.wakeAt = effects.nextWake;
    if (effects.persist !== undefined) process.pending.push(effects.persist);
    directory!.history.onAppended(effects.persist?.append ?? []);
    for (const { message, after = 0 } of effects.send) {
      this.#checkRecipient(server, message);
      if (after > process.ticket) process.held.push({ message, after });
      else this.#send(server, message.to, { kind: "receive", message });
    }
    this.#judge(process, directory!, effects);
    for (const { to, session, term } of effects.sendSnapshot) {
      const meta = { ...directory!.disk.snapshot!, origin: "received" as const };
      const ok = this.#send(server, to, { kind: "snapshot-received", from: server.key, term, session, meta });
      this.step(server, { kind: "snapshot-sent", to, session, ok });
    }
    if (effects.load !== undefined) {
      const { from, to } = effects.load;
      const entries = directory!.disk.entries.filter(({ index }) => index >= from && index < to);
      this.step(server, { kind: "entries-loaded", entries });
    }
    for (const { request, outcome } of effects.done) process.answers.get(request)?.(outcome);
    for (const observation of effects.observe) this.#obey(server, observation);
  }

  /** Syncs disks and delivers messages. A `choice` other than 0 shuffles the links. */
  settle(hops = Infinity, choice = 0): void {
    const random = choice === 0 ? undefined : createPrng(choice);
    for (let hop = 0; hop < hops; hop += 1) {
      if (hop > HOPS_MAX) throw new Violation("messages come to rest", `${HOPS_MAX} at one instant`);
      for (const server of this.servers) this.#sync(server);
      const open = this.#queue.filter(({ to }) => !to.process!.isDeaf);
      if (open.length === 0) return;
      const link = random?.pick(open) ?? open[0];
      const at = this.#queue.findIndex(({ from, to }) => from === link!.from && to === link!.to);
      const { from, to, event } = this.#queue.splice(at, 1)[0]!;
      if (event.kind === "hello") to.process!.greeted.add(from);
      this.step(to, event);
    }
  }

  /** Lets time pass, and runs the timers that are due. */
  pass(ms: number, hops = Infinity): void {
    this.now += ms;
    for (const server of this.servers) {
      const { process } = server;
      if (process === undefined) continue;
      if (process.wakeAt <= this.now) this.step(server, { kind: "tick" });
      this.settle(hops);
      const due = process.timers.filter(({ at }) => at <= this.now);
      if (due.length === 0 || server.process !== process) continue;
      drainMicrotasks();
      process.timers = process.timers.filter(({ at }) => at > this.now);
      for (const { task } of due) task();
    }
  }

  /** Remembers the present state of each directory, for later rollbacks. */
  copyDirectories(): void {
    for (const { directory, process } of this.servers) {
      if (process === undefined || directory!.copies.at(-1)?.disk.seq === directory!.disk.seq) continue;
      directory!.copies.push({ disk: copyOf(directory!.disk), boot: process.boot, startSeq: process.startSeq });
    }
  }

  #judge({ core, boot, readFloors }: Process, { history, proof }: Directory, effects: Effects): void {
    for (const { request, index } of effects.reads) {
      const floor = readFloors.get(request);
      if (index < floor!)
        throw new Violation("a read sees every earlier commit", `${boot} reads at ${index} < ${floor}`);
    }
    for (const { request } of [...effects.reads, ...effects.done]) readFloors.delete(request);
    for (const seen of effects.observe) {
      if (seen.kind !== "mark") this.trace?.(`  ${JSON.stringify(seen, brief)}`);
      if (seen.kind === "diverged") throw new Violation("histories do not diverge", `${boot} at ${seen.index}`);
      if (seen.kind === "role" && seen.role === "leader") history.onLeader(boot, core);
      if (seen.kind === "distrusted" && seen.reason === "rolled-back" && proof === undefined)
        throw new Violation("an intact server is trusted", `${boot} is told that it was rolled back`);
    }
    history.onCommit(boot, core, effects.commit);
  }

  /** A server that has the proof against an older copy neither asks it for a vote, nor grants it one, nor leads it. */
  #checkRecipient({ process, directory }: Server, { to, kind }: Message): void {
    const copy = this.servers.find(({ key }) => key === to);
    const proof = copy?.directory?.proof;
    if (proof === undefined || kind === "replaced" || !process!.greeted.has(copy!)) return;
    const chain = directory!.history.at(proof.index)?.chain;
    if (chain !== undefined && process!.core.entryId(proof.index)?.chain === chain)
      throw new Violation("a known copy takes no part", `${process!.boot} sends ${kind} to ${copy!.process!.boot}`);
  }

  /** As the agent does: a rolled-back server gives up its directory, and a removed one records that. */
  #obey(server: Server, seen: Observation): void {
    if (seen.kind === "leader" && seen.leader !== undefined && server.lostRead !== undefined) {
      server.lostRead = undefined;
      this.read(server);
    }
    if (seen.kind !== "distrusted") return;
    if (seen.reason === "rolled-back") this.wipe(server);
    else server.directory!.isRemoved = true;
  }

  /** False: there is no connection. */
  #send(from: Server, key: MemberKey, event: Happening): boolean {
    const to = this.servers.find(({ id }) => id === key[0])!;
    if (to.key !== key || from.process?.greeted.has(to) !== true) return false;
    this.#queue.push({ from, to, event });
    return true;
  }

  /** `diedBoot`: the process that has just ended. */
  #connect(diedBoot?: string): void {
    const downs: Delivery[] = [];
    for (const from of this.servers) {
      for (const to of this.servers) {
        const isUp =
          from !== to &&
          from.process !== undefined &&
          to.process !== undefined &&
          from.directory!.history === to.directory!.history &&
          !this.isCut(from, to);
        if (isUp === this.isLinked(from, to)) continue;
        const { key, process } = from;
        if (isUp) {
          this.#links.add(from.id + to.id);
          const hello = { key, boot: process!.boot, seq: process!.startSeq, commandVersion: CLUSTER_VERSION_MAX };
          this.#queue.push({ from, to, event: { kind: "hello", version: "1", ...hello } });
        } else {
          this.#links.delete(from.id + to.id);
          this.#queue = this.#queue.filter((delivery) => delivery.from !== from || delivery.to !== to);
          to.process?.greeted.delete(from);
          downs.push({ from, to, event: { kind: "peer-down", key, boot: process?.boot ?? diedBoot! } });
        }
      }
    }
    for (const { to, event } of downs) this.step(to, event);
  }

  #sync(server: Server): void {
    const { process, directory } = server;
    while (process !== undefined && !process.isSlow && process.pending.length > 0) {
      const persist = process.pending.shift()!;
      writeToDisk(directory!.disk, persist);
      process.ticket = persist.ticket;
      this.step(server, { kind: "persisted", ticket: persist.ticket, seq: directory!.disk.seq });
      if (persist.reset !== undefined) {
        process.applied = persist.reset.index;
        this.step(server, { kind: "snapshot-installed", index: process.applied });
      }
      for (const held of process.held.splice(0)) {
        const { message, after } = held;
        if (after > process.ticket) process.held.push(held);
        else if (message.kind !== "append-reply" || message.term === process.core.term)
          this.#send(server, message.to, { kind: "receive", message });
      }
    }
  }
}

function brief(name: string, value: unknown): unknown {
  if (["clusterId", "epoch", "members", "to", "commands", "member", "seqs"].includes(name)) return undefined;
  if (name === "entries") return (value as unknown[]).length;
  return typeof value === "string" ? value.replaceAll(/~0+/g, "~") : value;
}
