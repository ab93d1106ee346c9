import { expect, test } from "bun:test";
import { createPrng, utf8 } from "../../../base/index.ts";
import { createKonsulFsm, encodeCommand, isAllowed, OutputGate } from "../../../fsm/index.ts";
import { ReadableNames } from "../readable.ts";
import { previews, search, treeLevel } from "./kv-browse.ts";
import { visibleKeys } from "./visible-keys.ts";

const gate = OutputGate.OPEN;

function snapshotWith(names) {
  const fsm = createKonsulFsm();
  for (const name of names) {
    const data = encodeCommand({ kind: "kv-set", key: utf8(name), value: utf8(name), flags: 0n });
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data });
  }
  return fsm.kv.moment();
}

/** The content of a response, without the indexes of keys. */
function read(fields) {
  const said = [...fields]
    .filter(Boolean)
    .map(([name, value]) => [name, typeof value === "object" ? [...value] : value]);
  return JSON.stringify(said, (name, value) => (name === "modify_index" ? undefined : value));
}

function seenBy(names, rules) {
  const granting = rules.filter(({ capabilities }) => !capabilities.includes("deny"));
  const beginnings = granting.map(({ match: { pattern } }) => pattern.split("*")[0]);
  const reach = { beginnings, may: (need) => isAllowed(rules, need) };
  const steps = visibleKeys(snapshotWith(names), new ReadableNames(reach, "kv"));
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

test("the keys that a token can read are listed as if no others existed (seed 31)", () => {
  const prng = createPrng(31);
  const nameOf = (length) => Array.from({ length }, () => prng.pick(["a", "b", "a/", "b/", "/", "é"])).join("");
  const ruleOf = () => ({
    resource: "kv",
    match: prng.pick([
      { kind: "prefix", pattern: nameOf(prng.between(0, 3)) },
      { kind: "exact", pattern: nameOf(prng.between(1, 4)) },
      { kind: "glob", pattern: `${nameOf(prng.between(0, 2))}*${nameOf(1)}` },
    ]),
    capabilities: prng.pick([["read", "list"], ["read", "list"], ["deny"]]),
  });
  for (let round = 0; round < 100; round += 1) {
    const names = [...new Set(Array.from({ length: 40 }, () => nameOf(prng.between(1, 6))))];
    const rules = Array.from({ length: prng.between(1, 5) }, ruleOf);
    const isOpen = (exact) => isAllowed(rules, { resource: "kv", capability: "read", scope: { exact } });
    const views = [seenBy(names, rules), snapshotWith(names.filter(isOpen))];
    for (const prefix of ["", "a/", nameOf(2)].map(utf8)) {
      const [offset, limit, after] = [prng.between(0, 5), prng.between(1, 6), utf8(nameOf(2))];
      const scan = { gate, wanted: "a", limit, after, clock: { now: () => 0 } };
      const [seen, alone] = views.map((keys) => [
        read(treeLevel(keys, prefix, gate)),
        read(previews(keys, prefix, { offset, limit, gate })),
        read(search(keys, prefix, scan)),
      ]);
      expect(seen).toEqual(alone);
    }
  }
});
