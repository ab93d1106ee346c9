import { utf8, type LogIndex } from "../../../src/base/index.ts";
import type { FullNode } from "./full-node.ts";
import { Tenant } from "./tenant.ts";

/** Writes under idempotency keys, and repeats unanswered writes. */
export class Repeater extends Tenant {
  protected async round(): Promise<void> {
    const { random, world } = this;
    await this.wait(random.float() * 200);
    const value = world.mint();
    const key = utf8(`once/${random.between(0, 4)}`);
    for (let tries = random.between(1, 6); tries > 0; tries -= 1) {
      const outcome = await this.ask(async (full) => {
        const command = { kind: "kv-set", key, value: utf8(value), flags: 0n } as const;
        const written = await full.replica.write(command, { onceKey: value, forwards: true });
        if (written.kind === "done" && full.fsm.appliedIndex < written.index) await this.#readBack(full, written.index);
        return written;
      });
      if (outcome?.kind === "done" && outcome.result.kind === "kv-set" && "modifyIndex" in outcome.result) {
        world.ledger.doneOnce(value, outcome.result.modifyIndex);
        // Sometimes repeats an answered write, too, like a client that lost the answer.
        if (random.chance(0.7)) return;
      } else if (outcome?.kind === "unknown" || outcome === undefined) world.marks.hit("write repeated under its key");
      await this.wait(random.float() * 300);
    }
  }

  /**
   * A server that cannot keep up acknowledges a committed write before it has applied it. A stale read there may wait or
   * fail, but must not be served without the write.
   */
  async #readBack({ replica, fsm }: FullNode, index: LogIndex): Promise<void> {
    const failure = replica.canReadAtOnce() ? undefined : await replica.prepareRead({ isConsistent: false });
    if (failure === undefined && fsm.appliedIndex < index) {
      this.world.fail("a write is read where it was made", `entry ${index} is missing at ${fsm.appliedIndex}`);
    }
  }
}
