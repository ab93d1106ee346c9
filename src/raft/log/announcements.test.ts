import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { Announcements } from "./announcements.ts";

test("the state is current as of the last announcement whose index and term it has applied", async () => {
  await forSeeds(50, (random) => {
    const [announcements, all] = [new Announcements(), []];
    /** The term of each committed entry. */
    const terms = [0];
    let [term, applied] = [1, 0];
    for (let at = 0; at < 2000; at += 10) {
      if (random.between(0, 20) === 0) term += 1;
      if (random.between(0, 2) === 0) terms.push(term);
      if (random.between(0, 5) === 0) applied = random.between(applied, terms.length - 1);
      all.push({ commit: terms.length - 1, term, at });
      announcements.add(all.at(-1), 1000);
      announcements.onApplied(applied, terms[applied]);
      const last = all.findLast((one) => one.commit <= applied && one.term <= terms[applied]);
      expect(announcements.currentAt).toBe(last?.at ?? -Infinity);
    }
  });
});

test("after a long stall the state never seems younger than it is", () => {
  const announcements = new Announcements();
  for (let at = 10; at <= 50_000; at += 10) announcements.add({ commit: at, term: 1, at }, 1000);
  announcements.onApplied(49_999, 1);
  expect(announcements.currentAt).toBeWithin(10_000, 50_000);
  announcements.onApplied(50_000, 1);
  expect(announcements.currentAt).toBe(50_000);
});

test("announcements that waited during a pause of the process do not count as new", () => {
  const announcements = new Announcements();
  const times = [100, 9000, 9001, 9100].map((at) => {
    announcements.add({ commit: 1, term: 1, at }, 1000);
    announcements.onApplied(1, 1);
    return announcements.currentAt;
  });
  expect(times).toEqual([100, 100, 100, 9100]);
});

test("under many writes the age is the real delay", () => {
  const announcements = new Announcements();
  const ages = Array.from({ length: 40_000 }, (_, commit) => {
    announcements.add({ commit, term: 1, at: commit / 4 }, 1000);
    announcements.onApplied(commit - 8000, 1);
    return commit / 4 - announcements.currentAt;
  });
  expect(ages.slice(9000).filter((ageMs) => ageMs < 2000 || ageMs > 2010)).toEqual([]);
});
