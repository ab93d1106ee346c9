import { utf8 } from "../../../src/base/index.ts";
import { Tenant } from "./tenant.ts";

const WAIT_MS = 1500;

/** Blocking reads of one key. Every change must wake them in time. */
export class Watcher extends Tenant {
  readonly #key = utf8(`sim/${this.random.between(0, 2)}`);

  protected async round(): Promise<void> {
    const { random, world } = this;
    await this.wait(random.float() * 50);
    await this.ask(async ({ replica, fsm }, process) => {
      const isAhead = random.chance(0.2);
      const index = fsm.appliedIndex + (isAhead ? random.between(1, 4) : 0);
      const isPrefix = random.chance(0.5);
      // During an install the index is 0. The read waits for its end, and earlier changes do not count.
      const { isInstalling, installCount } = process;
      // A restarted node asks for a read point first. Changes that it applies meanwhile wake no watcher.
      const isCatchingUp = !replica.hasCaughtUp();
      // A node that still lags when the time is over asks for a read point, too.
      const isOverAt = this.now + WAIT_MS;
      const scope = isPrefix ? { prefix: utf8("sim/") } : { key: this.#key };
      const failure = await replica.prepareRead({ isConsistent: false, blocking: { scope, index, waitMs: WAIT_MS } });
      // An install during the wait wakes the watcher, which may then wait for a read point.
      const isRestoring = isInstalling || process.installCount !== installCount;
      if (failure !== undefined || index === 0 || isRestoring || isCatchingUp || process.isPaused) return;
      const appliedAt = process.changedAt(this.#key, index);
      // A node that has acknowledged a write beyond its state first applies that write.
      const changedAt = appliedAt && Math.max(appliedAt, process.caughtUpAt);
      // With an index that is ahead of this node, the read asks for a read point first, too.
      if (changedAt !== undefined && !isAhead && changedAt < Math.min(this.now - 1, isOverAt)) {
        world.fail(
          "watchers wake",
          `a change after ${index} was applied ${this.now - changedAt} ms before its watcher woke`,
        );
      }
      if (changedAt !== undefined) world.marks.hit(isAhead ? "watch on a future index" : "watcher woken");
    }, 0.7);
  }
}
