import { expect, test } from "bun:test";
import { forSeeds } from "../fuzz.ts";
import { fromUtf8 } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { Neighbours } from "../../src/replica/isolation/neighbours.ts";

const APPLICATIONS = ["", "orders", "shop", "pay"];

test("a follower and its leader know who has a neighbour, by few reports", async () =>
  forSeeds(20, (random) => {
    const clock = createManualClock();
    const node = { status: () => ({ core: { leader: "leader" }, self: "follower" }) };
    const leader = new Neighbours({ clock, node });
    const reportTimes = [];
    const callMember = (_, { body }) => {
      reportTimes.push(clock.now());
      leader.note(fromUtf8(body));
    };
    const follower = new Neighbours({ clock, node, callMember });
    const lastAt = new Map();
    const hasOther = (application, withinMs) =>
      [...lastAt].some(([other, time]) => (other !== application || other === "") && clock.now() - time < withinMs);
    const active = APPLICATIONS.filter(() => random.float() < 0.6).concat("orders");
    for (let step = 0; step < 500; step += 1) {
      const application = active[Math.floor(random.float() ** 0.3 * active.length)];
      follower.noteAndReport(application);
      lastAt.set(application, clock.now());
      clock.advance(random.float() ** 6 * 12_000);
      for (const one of APPLICATIONS) {
        expect(follower.hasNeighbour(one)).toBe(hasOther(one, 10_000));
        if (hasOther(one, 8000)) expect(leader.hasNeighbour(one)).toBe(true);
        if (!hasOther(one, 10_000)) expect(leader.hasNeighbour(one)).toBe(false);
      }
    }
    expect(reportTimes.filter((time, at) => reportTimes[at + 2] - time < 2000)).toEqual([]);
  }));
