import { utf8 } from "../../base/index.ts";
import type { Writer } from "../../fsm/index.ts";
import type { ReplicaOptions } from "../replica-options.ts";

/** An application has a neighbour for so long after a request of another one. */
const NEIGHBOUR_MS = 10_000;
/** A follower reports an application's requests to the leader at most this often. */
const REPORT_MS = 2000;

/** Tells whether an application competes with others. `""` is an unknown one, which competes even with itself. */
export class Neighbours {
  readonly #options: ReplicaOptions;
  readonly #seen = new LastTwo();
  readonly #reported = new LastTwo();

  constructor(options: ReplicaOptions) {
    this.#options = options;
    if (options.applicationOf === undefined) return;
    options.fsm.onGrowth((writer) => {
      if (writer.by !== undefined && writer.isExpiry !== true) this.note(this.applicationOf(writer));
    });
  }

  applicationOf(writer: Writer): string {
    return this.#options.applicationOf?.(writer)?.key ?? "";
  }

  hasNeighbour(application: string): boolean {
    return this.#options.clock.now() - this.#seen.timeOfOtherThan(application) < NEIGHBOUR_MS;
  }

  /** Records a request that the leader sees too. */
  note(application: string): void {
    this.#seen.add(application, this.#options.clock.now());
  }

  /** Records a read or renewal. The leader must know of it, as this server applies what the leader admits. */
  noteAndReport(application: string): void {
    const { clock, node, callMember } = this.#options;
    const now = clock.now();
    this.#seen.add(application, now);
    if (callMember === undefined || now - this.#reported.timeCovering(application) < REPORT_MS) return;
    this.#reported.add(application, now);
    const { core, self } = node.status();
    if (core.leader !== undefined && core.leader !== self)
      callMember(core.leader, { method: "neighbour", body: utf8(application), timeoutMs: REPORT_MS }, () => undefined);
  }
}

/** When the last two different applications were seen. For any application, one of them is another. */
class LastTwo {
  #last = "";
  #lastAt = -Infinity;
  #otherAt = -Infinity;

  add(application: string, now: number): void {
    if (application !== this.#last) this.#otherAt = this.#lastAt;
    this.#last = application;
    this.#lastAt = now;
  }

  timeOfOtherThan(application: string): number {
    return application === this.#last && application !== "" ? this.#otherAt : this.#lastAt;
  }

  /** When this application was last seen, or else two others, which gives everybody a neighbour just as well. */
  timeCovering(application: string): number {
    return application === this.#last ? this.#lastAt : this.#otherAt;
  }
}
