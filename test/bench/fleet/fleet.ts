import { pause, type Clock } from "../../../src/base/index.ts";
import { checkInput, instanceInput, nodeInput, registration } from "../../../src/fsm/index.ts";
import { Arrivals, type Change } from "./arrivals.ts";
import { PlayedMachine } from "./played-machine.ts";

/** Machines that connect, or write, at the same time: more would be a storm. */
const AT_ONCE = 50;
const INSTANCES_EACH = 4;
const SERVICES = 400;

/** What machines heard of some changes. */
export interface Heard {
  /** From each change to each machine, in ms. */
  readonly delays: readonly number[];
  /** Machines that did not hear of the last change. */
  readonly missing: number;
  /** That one machine got for one change. */
  readonly bytesEach: number;
}

/** Many machines in this process. */
export class Fleet {
  readonly #clock: Clock;
  readonly #machines: PlayedMachine[] = [];
  readonly #arrivals = new Arrivals();
  /** When each machine was last taken in by a server. */
  readonly #welcomedAt = new Map<string, number>();
  #waiting = 0;
  /** That came as changes. */
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Connects this many machines, each with four instances and a check for each of them. */
  async join(servers: readonly string[], count: number): Promise<void> {
    const names = Array.from({ length: count }, (_, at) => `machine-${at}`);
    await eachOf(names, async (name) => {
      // Otherwise each of them would get a whole copy, as if all disks were new.
      const standing = this.#machines[0]?.standing ?? { lineage: "", index: 0 };
      const machine: PlayedMachine = new PlayedMachine({
        clock: this.#clock,
        name,
        servers,
        standing,
        onRows: (server, to, bytes) => {
          this.#arrivals.note(server, to, this.#clock.now());
          this.#bytes += bytes;
        },
        onWelcome: () => this.#welcomedAt.set(name, this.#clock.now()),
      });
      this.#machines.push(machine);
      await machine.listed;
      await machine.write(...instancesOf(name));
    });
    this.#arrivals.clear();
  }

  get machines(): readonly PlayedMachine[] {
    return this.#machines;
  }

  /** Has each machine wait for a change of so many keys, as its programs do. */
  watchKeys(each: number): void {
    this.#waiting += this.#machines.length * each;
    for (const machine of this.#machines)
      for (let at = 0; at < each; at += 1)
        void machine.ask(`/v1/kv/${machine.name}/${at}?index=1&wait=10m`).then(() => (this.#waiting -= 1));
  }

  /** Reads that wait for a change. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Results of checks change at this rate. */
  async change(perSecond: number, forMs: number): Promise<Heard> {
    this.#arrivals.clear();
    const changes: Promise<Change>[] = [];
    const [begin, bytes] = [this.#clock.now(), this.#bytes];
    while (this.#clock.now() - begin < forMs) {
      changes.push(this.#changeOne(changes.length));
      await pause(this.#clock, begin + (changes.length * 1000) / perSecond - this.#clock.now());
    }
    const made = await Promise.all(changes);
    // The last batch gathers for 400 ms.
    await pause(this.#clock, 2_000);
    const delays = made.map((change) => this.#arrivals.delaysOf(change));
    return {
      delays: delays.flat(),
      missing: this.#machines.length - (delays.at(-1)?.length ?? 0),
      bytesEach: (this.#bytes - bytes) / this.#machines.length / made.length,
    };
  }

  async #changeOne(number: number): Promise<Change> {
    const at = this.#clock.now();
    const machine = this.#machines[(number * 7) % this.#machines.length];
    if (machine === undefined) throw new Error("There are no machines");
    const [checkId, status] = [`service:${idOf(number % INSTANCES_EACH)}`, number % 2 === 0 ? "critical" : "warning"];
    const results = [{ node: machine.name, checkId, status, output: `result ${number}`, isExpiry: false }];
    return { at, index: await machine.write({ kind: "registry-report", results }) };
  }

  /** Ends a server. The answer has the time after which each of its machines had the next one, in ms. */
  async lose(server: string, kill: () => Promise<void>): Promise<readonly number[]> {
    const orphans = this.#machines.filter((machine) => machine.server?.startsWith(`${server}~`));
    const killedAt = this.#clock.now();
    await kill();
    const times = (): readonly number[] =>
      orphans.map(({ name }) => (this.#welcomedAt.get(name) ?? 0) - killedAt).filter((time) => time > 0);
    while (times().length < orphans.length) await pause(this.#clock, 100);
    return times();
  }

  stop(): void {
    for (const machine of this.#machines) machine.stop();
  }
}

async function eachOf<T>(all: readonly T[], work: (one: T) => Promise<void>): Promise<void> {
  const rest = all.values();
  const worker = async (): Promise<void> => {
    for (const one of rest) await work(one);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}

const idOf = (slot: number): string => `slot-${slot}`;

function instancesOf(machine: string): readonly ReturnType<typeof registration>[] {
  return Array.from({ length: INSTANCES_EACH }, (_, slot) => {
    const id = idOf(slot);
    const number = Number(machine.split("-")[1]) * INSTANCES_EACH + slot;
    const meta: [string, string][] = [
      ["version", "1.4.2"],
      ["team", "payments"],
      ["zone", `z${number % 3}`],
    ];
    return registration(nodeInput(machine), {
      service: instanceInput(`service-${number % SERVICES}`, {
        id,
        port: 8000 + slot,
        tags: ["v1.4.2", "http"],
        meta,
        origin: "agent",
      }),
      checks: [
        checkInput(`service:${id}`, {
          serviceId: id,
          name: "HTTP health",
          status: "passing",
          output: `HTTP GET http://127.0.0.1:${8000 + slot}/health: 200 OK`,
        }),
      ],
    });
  });
}
