import { expect } from "bun:test";
import type { Host } from "../host.ts";
import type { Running } from "../stage.ts";
import type { Scenario } from "./scenario.ts";

/** The others learn that this process is gone, as when its machine refuses their redials. */
function declareGone({ key, boot }: Running, others: readonly Host[]): void {
  for (const { process } of others) {
    process?.enter(() => process.transport.receiver?.onPeerGone({ key, boot }));
  }
}

/** Which node may replace a leader, and how fast. */
export const FAILOVER: readonly Scenario[] = [
  {
    attack: "3.1",
    claim: "a leader that is known gone is replaced long before its followers' timers",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      scene.mustWrite(0);
      scene.crash(0);
      scene.mustWrite(scene.elect(scene.others(0), 300));
      scene.finish();
    },
  },
  {
    attack: "3.2",
    claim: "connections that are reset again and again cost no election",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      const { term } = scene.status(0);
      for (let round = 0; round < 20; round += 1) {
        scene.host(0).process?.transport.reset();
        scene.run(150);
        scene.mustWrite(0);
      }
      expect(scene.status(0).term).toBe(term);
      scene.finish();
    },
  },
  {
    attack: "3.3",
    claim: "a leader that was replaced without knowing it serves no read",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      scene.mustWrite(0);
      scene.run(200);
      scene.isolate(0);
      const { process } = scene.host(0);
      if (process !== undefined) declareGone(process, scene.others(0));
      scene.mustWrite(scene.elect(scene.others(0), 300), 3);
      expect(scene.status(0).role).toBe("leader");
      const read = scene.read(0, 3000);
      scene.run(4000);
      expect(read.answer?.kind).not.toBe("ready");
      scene.finish();
    },
  },
  {
    attack: "3.4",
    claim: "late news of the leader's former process do not count for the present one",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      const former = scene.host(0).process;
      if (former === undefined) throw new RangeError("The leader must run");
      scene.crash(0, true);
      scene.restart(0);
      scene.elect();
      scene.lead(0);
      const { term } = scene.status(0);
      declareGone(former, scene.others(0));
      scene.run(3000);
      expect(scene.status(0).term).toBe(term);
      scene.finish();
    },
  },
  {
    attack: "3.5",
    claim: "a fast round that was refused because a voter did not know yet is tried again soon",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      // The second voter lacks entries and cannot win. Without another try of the first one, the next election would
      // wait for the timers.
      scene.isolate(2);
      scene.mustWrite(0, 3);
      // A process is known gone only after its connections have closed, so no commit notice may still be in transit.
      scene.run(20);
      scene.heal();
      const gone = scene.host(0).process;
      if (gone === undefined) throw new RangeError("The leader must run");
      scene.crash(0, true);
      declareGone(gone, [scene.host(1)]);
      scene.run(100);
      declareGone(gone, [scene.host(2)]);
      expect(scene.elect(scene.others(0), 700)).toBe(1);
      scene.finish();
    },
  },
  {
    attack: "3.6",
    claim: "slow disks on a majority starve neither the leader's contact nor its reads",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      const { term } = scene.status(0);
      for (const host of scene.others(0)) host.log.slowDown(900, 60_000);
      for (let round = 0; round < 40; round += 1) {
        scene.write(0);
        scene.run(100);
      }
      const read = scene.read(0);
      scene.until("the read is served", () => read.answer?.kind === "ready", 300);
      expect(scene.status(0).term).toBe(term);
      scene.finish();
    },
  },
];
