import { utf8 } from "../../../src/base/index.ts";
import { Tenant } from "./tenant.ts";

/** Writes under idempotency keys, and repeats unanswered writes. */
export class Repeater extends Tenant {
  protected async round(): Promise<void> {
    const { random, world } = this;
    await this.wait(random.float() * 200);
    const value = world.mint();
    const key = utf8(`once/${random.between(0, 4)}`);
    for (let tries = random.between(1, 6); tries > 0; tries -= 1) {
      const outcome = await this.ask(async ({ replica, fsm }, { host, node }) => {
        const command = { kind: "kv-set", key, value: utf8(value), flags: 0n } as const;
        const sentAt = host.clock.now();
        const written = await replica.write(command, { onceKey: value, forwards: true });
        // A node that is far behind answers when the request's time is over, by its own clock.
        const isPatient = host.clock.now() - sentAt < world.options.workload.deadlineMs;
        // A node that stops or was removed answers at once, and no client reads there any more.
        const { condition, core } = node?.status() ?? {};
        const isStaying = condition?.kind === "running" && core?.role !== "removed";
        if (written.kind === "done" && isPatient && isStaying && fsm.appliedIndex < written.index) {
          world.fail(
            "a write is read where it was made",
            `${value} at ${written.index}, where ${fsm.appliedIndex} is applied`,
          );
        }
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
}
