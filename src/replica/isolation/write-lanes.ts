// Large writes and scans wait in a lane at the server that received them, and again at the leader, so that light
// requests never queue behind many.
import { writtenKeys, type Command, type KvQueries, type Writer } from "../../fsm/index.ts";
import type { LeaderOutcome, Load } from "../writes/forward-wire.ts";
import { LatencyProbe } from "./latency-probe.ts";
import type { Neighbours } from "./neighbours.ts";
import type { WriteOutcome } from "../outcome.ts";
import { PacedLane, type Capacities } from "./paced-lane.ts";
import type { ReplicaOptions } from "../replica-options.ts";
import { scanCostOf } from "./scan-cost.ts";

export const LARGE_WRITE_BYTES = 16 * 1024;

const MIB = 1024 * 1024;
/** The capacities of each lane, in units of cost. */
const CAPACITIES = {
  large: { min: MIB / 4, follower: 4 * MIB, max: 16 * MIB },
  scan: { min: MIB, follower: 32 * MIB, max: 128 * MIB },
} satisfies Record<Load["kind"], Capacities>;
/** A longer scan counts twice, as a series of them delays heartbeats. */
const SHORT_SCAN_COST_MAX = 4 * MIB;

/** A write waits in its lane for so many request timeouts. At a third of its rate, a burst needs over three times as long. */
export const LANE_TIMEOUTS = 4;
/** A forwarded write waits for less, as the follower's call has one timeout in all. */
const FORWARDED_TIMEOUTS = 1 / 3;

/** The lane and cost of a command with this encoded size; undefined: it is a light write, which takes no lane. */
export function loadOf(command: Command, bytes: number, kv: KvQueries): Load | undefined {
  const cost = scanCostOf(command, kv);
  if (cost > 0) return { kind: "scan", cost: (cost > SHORT_SCAN_COST_MAX ? 2 * cost : cost) + bytes };
  return bytes > LARGE_WRITE_BYTES && writtenKeys(command).length > 0 ? { kind: "large", cost: bytes } : undefined;
}

export interface HeavyWrite {
  readonly load: Load;
  readonly writer: Writer;
  readonly origin: "own" | "forwarded";
}

export interface Settled<Outcome = WriteOutcome> {
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (cause: unknown) => void;
}

export class WriteLanes {
  readonly #options: ReplicaOptions;
  readonly #neighbours: Neighbours;
  readonly #lanes: Readonly<Record<Load["kind"], PacedLane>>;
  /** How long the node's last turn applied entries. The first of its scans to end is charged with it. */
  #applyMs = 0;

  constructor(options: ReplicaOptions, neighbours: Neighbours) {
    const { clock, node, limits } = options;
    this.#options = options;
    this.#neighbours = neighbours;
    const probe = new LatencyProbe(clock);
    // The node takes as much: once in its queue, and once in entries that are not applied.
    const waitingBytesMax = 2 * (limits.inflightBytesMax ?? Infinity);
    this.#lanes = {
      large: new PacedLane(clock, probe, CAPACITIES.large, waitingBytesMax),
      scan: new PacedLane(clock, probe, CAPACITIES.scan),
    };
    node.observe({
      onApply: ({ durationMs }) => void (this.#applyMs = durationMs),
      onPersist: (measure) => probe.onPersist(measure),
    });
  }

  /** Calls `begin` in the write's turn. */
  async run<Outcome extends LeaderOutcome>(
    { load: { kind, cost }, writer, origin }: HeavyWrite,
    begin: (end: Settled<Outcome>) => void,
  ): Promise<Outcome | WriteOutcome> {
    const write = async (): Promise<Outcome> => new Promise((resolve, reject) => begin({ resolve, reject }));
    const { clock, limits } = this.#options;
    const application = this.#neighbours.applicationOf(writer);
    const paced = this.#lanes[kind];
    paced.update(this.#fixedCapacityOf(kind, application));
    const forwardedWaitMs = limits.requestTimeoutMs * FORWARDED_TIMEOUTS;
    const waitMs = origin === "own" ? limits.requestTimeoutMs * LANE_TIMEOUTS : forwardedWaitMs;
    const deadline = clock.now() + waitMs;
    // A forwarded write has waited at its follower, so it does not queue behind the leader's own.
    if (!(await paced.lane.enter(origin + application, cost, waitMs))) {
      // A timer may fire a millisecond early.
      const hasWaited = origin === "forwarded" || clock.now() + 1 >= deadline;
      return kind === "large" && hasWaited ? write() : { kind: "refused", refusal: { kind: "overloaded" } };
    }
    try {
      let enteredAt: number;
      let outcome: Outcome;
      // A scan that has waited too long at the leader has changed nothing, and is forwarded again.
      do {
        enteredAt = clock.now();
        outcome = await write();
      } while (isOverloaded(outcome) && clock.now() - enteredAt >= forwardedWaitMs - 1 && clock.now() < deadline);
      if (outcome.kind === "done") paced.onApplied(cost, enteredAt, kind === "scan" ? this.#applyMs : 0);
      if (kind === "scan") this.#applyMs = 0;
      return outcome;
    } finally {
      paced.update(this.#fixedCapacityOf(kind, application));
      paced.lane.leave(cost);
    }
  }

  /** The lane's capacity; undefined: it is paced. Only the leader paces, as it sees the writes of all servers. */
  #fixedCapacityOf(kind: Load["kind"], application: string): number | undefined {
    if (!this.#neighbours.hasNeighbour(application)) return CAPACITIES[kind].max;
    return this.#options.node.leadingTerm() === undefined ? CAPACITIES[kind].follower : undefined;
  }
}

function isOverloaded(outcome: LeaderOutcome): boolean {
  return outcome.kind === "refused" && outcome.refusal.kind === "overloaded";
}
