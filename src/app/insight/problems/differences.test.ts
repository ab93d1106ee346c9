import { expect, test } from "bun:test";
import { DIFFERENCE_PROBLEMS } from "./differences.ts";

const RELEASES = { "a~0": "2.1.0", "b~0": "2.2.0", "c~0": "2.2.0", "d~0": "2.3.0" };

/** What `self` finds, if `a` cannot compare and `d` differs from `b` and `c`. */
function foundBy(self, leader) {
  const members = new Map(Object.entries(RELEASES).map(([key, version]) => [key, { id: key[0], name: "", version }]));
  const results = { "a~0": "unavailable", "b~0": "equal", "c~0": "equal", "d~0": "different", [self]: "unavailable" };
  const comparison = { differences: () => [{ key: "d~0", index: 9 }], resultOf: (key) => results[key] };
  const status = { self, core: { leader, membership: { members } } };
  return DIFFERENCE_PROBLEMS.flatMap(({ find, concerns }) =>
    Array.from(find({ comparison }, status), ({ title }) => ({ title, isAnnounced: concerns === "self" })),
  );
}

test("a difference names the servers and their releases, and one server announces it to a leader that cannot compare", () => {
  const title = "The data of d on release 2.3.0 differs from that of b, c on release 2.2.0";
  expect(foundBy("b~0", "a~0")).toEqual([{ title, isAnnounced: true }]);
  expect(foundBy("c~0", "a~0")).toEqual([{ title, isAnnounced: false }]);
  expect(foundBy("b~0", "b~0")).toEqual([{ title, isAnnounced: false }]);
  expect(foundBy("b~0", "c~0")).toEqual([{ title, isAnnounced: false }]);
});
