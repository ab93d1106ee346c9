// TCP on a manual clock: bytes keep their order, and may be held for any time or end at any point.

/** The time of day at which a world begins, so that a clock can be behind. */
export const START_MS = Date.UTC(2026, 0, 1);

/** The clock of one process. None of its timers fires after `kill`. `aheadMs` gives the error of its wall clock. */
export function processClock(clock, aheadMs = () => 0) {
  let isAlive = true;
  const at = (time, task) => clock.at(time, () => isAlive && task());
  return {
    now: () => clock.now(),
    wall: () => Math.floor(START_MS + clock.wall() + aheadMs()),
    at,
    defer: (task) => void at(clock.now(), task),
    kill: () => void (isAlive = false),
  };
}

const END = Symbol("end");

/** One direction of a connection. */
class Pipe {
  heldUntil = 0;
  #queue = [];
  #isBusy = false;
  #isCut = false;

  constructor(clock, to, onDelivered) {
    Object.assign(this, { clock, to, onDelivered });
  }

  push(chunk) {
    if (this.#isCut) return;
    this.#queue.push(chunk);
    if (!this.#isBusy) this.clock.at(this.clock.now() + 1, () => this.#deliver());
    this.#isBusy = true;
  }

  /** Drops what is on its way. `isNoticed`: the receiver gets a reset. */
  cut(isNoticed) {
    this.#queue = [];
    if (isNoticed) this.push(END);
    this.#isCut = true;
  }

  #deliver() {
    while (this.#queue.length > 0 && this.clock.now() >= this.heldUntil) {
      const chunk = this.#queue.shift();
      if (chunk === END) this.to.onClose();
      else if (!this.to.isClosed) this.to.onData(chunk);
      this.onDelivered();
    }
    this.#isBusy = this.#queue.length > 0;
    if (this.#isBusy) this.clock.at(this.heldUntil, () => this.#deliver());
  }
}

export class Network {
  /** By host: makes the connection of a new socket. */
  listeners = new Map();
  /** Called after each write of a server has reached the agent. */
  onDelivered = () => undefined;
  /** By host: when it last received bytes on a connection that the agent had given up. */
  lateAt = new Map();
  #links = [];
  #stalledUntil = 0;

  constructor(clock) {
    this.clock = clock;
  }

  /** The connections that at least one side takes for open, oldest first. */
  get links() {
    this.#links = this.#links.filter(({ up, down }) => !up.to.isClosed || !down.to.isClosed);
    return this.#links;
  }

  /** Stands in for `Bun.connect`. */
  async connect({ hostname, data: dialed, socket: handlers }) {
    const accepted = this.listeners.get(hostname)?.();
    if (accepted === undefined) throw Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
    const up = new Pipe(this.clock, accepted, () => dialed.isClosed && this.lateAt.set(hostname, this.clock.now()));
    const down = new Pipe(this.clock, dialed, () => this.onDelivered());
    down.heldUntil = this.#stalledUntil;
    this.#links.push({ host: hostname, up, down });
    accepted.onOpen(socketOn(down));
    handlers.open({ ...socketOn(up), data: dialed });
  }

  cut({ up, down }, isNoticed = true) {
    for (const pipe of [up, down]) pipe.cut(isNoticed);
  }

  /** Holds what the servers send. Each open connection flows again up to a second before those that are made meanwhile. */
  stall(ms, random) {
    const end = this.clock.now() + ms;
    this.#stalledUntil = end + 1000;
    for (const { down } of this.links) down.heldUntil = end + random() * 1000;
  }
}

function socketOn(pipe) {
  const end = () => pipe.push(END);
  const write = (bytes) => {
    pipe.push(bytes.slice());
    return bytes.length;
  };
  return { localAddress: "10.0.1.1", setNoDelay: () => undefined, write, end, terminate: end };
}
