import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm } from "../index.ts";
import { applyAt, applyWithJoiner, copyOf, switchCommands } from "../testing/switched-restore.ts";

const versionsOf = (fsm) =>
  new Map([...fsm.kv.pairs({ prefix: utf8("") })].map(({ key, row }) => [fromUtf8(key), row.version ?? 1]));

/** Writes plain keys and keys with a TTL, a few times each. */
function written(fsm, random) {
  applyAt(fsm, { kind: "registry-convert" });
  applyAt(fsm, { kind: "acl-index-keep" });
  for (let step = 0; step < 20; step += 1) {
    const name = random.pick(["a", "b", "ttl"]);
    const put = { key: utf8(name), value: utf8(`${step}`), flags: 0n };
    applyAt(fsm, name === "ttl" ? { kind: "lease-put", id: name, ttlMs: 5000, ...put } : { kind: "kv-set", ...put });
  }
  return fsm;
}

test("keys have the versions of the backup, wherever in the restore a server installs a snapshot", async () => {
  await forSeeds(20, (random) => {
    const [source, isOwn] = [written(createKonsulFsm(), random), random.chance(0.5)];
    const target = written(isOwn ? copyOf(source) : createKonsulFsm(), random);
    const joiner = applyWithJoiner(target, switchCommands(target, source, isOwn, 8), random);
    expect(Math.max(...versionsOf(source).values())).toBeGreaterThan(1);
    expect([versionsOf(target), joiner.stateHash()]).toEqual([versionsOf(source), target.stateHash()]);
  });
});

test("a restore of an earlier cluster version still resets them, so that an old log gives the same state", async () => {
  await forSeeds(1, (random) => {
    const [source, target] = [written(createKonsulFsm(), random), createKonsulFsm()];
    applyWithJoiner(target, switchCommands(target, source, false, 6), random);
    expect(new Set(versionsOf(target).values())).toEqual(new Set([1]));
  });
});
