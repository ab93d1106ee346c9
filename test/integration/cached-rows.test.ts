import { expect, test } from "bun:test";
import { seedsOf } from "../fuzz.ts";
import { checksWithoutNode, visibleInstance } from "../../src/app/index.ts";
import { createPrng, keyBytes, keyText, listText, type Prng, type Rows } from "../../src/base/index.ts";
import { createKonsulFsm, OutputDenied, OutputGate, type Command, type KonsulFsm } from "../../src/fsm/index.ts";
import { restoreFrom } from "../../src/fsm/testing/log.ts";
import { randomRegistryCommand } from "../../src/fsm/testing/registry-commands.ts";
import { applyAt, copyOf } from "../../src/fsm/testing/switched-restore.ts";
import { keysUnder } from "../../src/replica/index.ts";
import { keyFields } from "../../src/api/consul/key-fields.ts";
import { keyRows } from "../../src/api/consul/key-rows.ts";
import type { Allows } from "../../src/api/consul/lists.ts";
import { listRowsOf } from "../../src/api/consul/registry/list-rows.ts";
import { catalogServiceFields, checkFields, nodeFields, serviceFields } from "../../src/api/consul/registry/rows.ts";

const { OPEN } = OutputGate;
const CLOSED = new OutputGate(() => false);

function textOf(rows: Rows<unknown>): string {
  return [...listText(rows)].join("");
}

function randomKeyCommand(prng: Prng): Command {
  const key = keyBytes(`k/${prng.between(0, 300)}${prng.pick(["", "", "", 'é"', "\uFFFDFF"])}`);
  if (prng.chance(0.15)) return { kind: "kv-delete", key };
  if (prng.chance(0.05)) return { kind: "history-purge", key, isPrefix: false };
  const value = new Uint8Array(prng.chance(0.02) ? 70_000 : prng.pick([0, 1, 50, 200, 2000])).fill(
    prng.between(0, 256),
  );
  return { kind: "kv-set", key, value, flags: prng.pick([0n, 2n ** 63n]) };
}

function withKeys(prng: Prng): KonsulFsm {
  const fsm = createKonsulFsm();
  for (let count = 0; count < 300; count += 1) applyAt(fsm, randomKeyCommand(prng));
  return fsm;
}

test("cached keys are the freshly rendered ones, for any range and caller, across changes, erasures and snapshots", () => {
  const callers: readonly Allows[] = [() => true, () => true, ({ name }) => !name.endsWith("7"), () => false];
  for (const seed of seedsOf(2)) {
    const prng = createPrng(seed);
    const fsm = withKeys(prng);
    const backup = copyOf(fsm);
    for (let step = 0; step < 150; step += 1) {
      const [prefix, allows] = [keyBytes(prng.pick(["", "k/", "k/1", "k/10", "k/2", "k/29", "x"])), prng.pick(callers)];
      const expected = Array.from(fsm.kv.pairs({ prefix }), ({ key, row }) =>
        keyFields(keyText(key), row, OPEN),
      ).filter((fields) => allows({ resource: "key", level: "read", name: String(fields["Key"]) }));
      const moment = fsm.kv.moment();
      if (prng.chance(0.02)) restoreFrom(fsm, backup);
      else applyAt(fsm, randomKeyCommand(prng));
      const text = textOf(keyRows(moment, keysUnder(prefix), { allows, gate: OPEN }));
      expect(text, `seed ${seed}, step ${step}`).toBe(JSON.stringify(expected));
    }
  }
});

test("a list of keys renders only the pages that have changed, and the gate judges the others too", () => {
  const fsm = createKonsulFsm();
  const put = (at: number): unknown =>
    applyAt(fsm, { kind: "kv-set", key: keyBytes(`k/${at}`), value: new Uint8Array(100), flags: 0n });
  for (let at = 0; at < 1000; at += 1) put(at);
  const stepsOf = (gate: OutputGate): number => [...keyRows(fsm.kv.moment(), {}, { allows: () => true, gate })].length;
  expect(stepsOf(OPEN)).toBe(1000);
  expect(() => stepsOf(CLOSED)).toThrow(OutputDenied);
  put(500);
  expect(stepsOf(OPEN)).toBeLessThan(150);
});

test("cached instances and checks are the freshly rendered ones, with and without their node", () => {
  const rows = listRowsOf({ datacenter: "dc" });
  const callers: readonly Allows[] = [() => true, ({ isOptional }) => isOptional !== true];
  for (const seed of seedsOf(3)) {
    const prng = createPrng(seed);
    const fsm = createKonsulFsm();
    for (let step = 0; step < 100; step += 1) {
      applyAt(fsm, randomRegistryCommand(prng));
      const [moment, allows] = [fsm.registry.moment(), prng.pick(callers)];
      for (const located of moment.instances()) {
        const visible = visibleInstance(allows, located) ?? located;
        expect(rows.catalog(located, visible, OPEN).text).toBe(
          JSON.stringify(catalogServiceFields(visible, "dc", OPEN)),
        );
        expect(() => rows.catalog(located, visible, CLOSED)).toThrow(OutputDenied);
      }
      for (const placed of moment.placedInstances()) {
        const visible = visibleInstance(allows, placed) ?? placed;
        const checks = visible === placed ? placed.checks : checksWithoutNode(placed);
        const expected = {
          Node: nodeFields(visible.node, "dc"),
          Service: serviceFields(placed.instance, OPEN),
          Checks: checks.map((check) => checkFields(check, [], OPEN)),
        };
        expect(rows.health(placed, visible, OPEN).text).toBe(JSON.stringify(expected));
        expect(() => rows.health(placed, visible, CLOSED)).toThrow(OutputDenied);
      }
      for (const tagged of moment.checks()) {
        expect(rows.check(tagged, OPEN).text).toBe(JSON.stringify(checkFields(tagged.check, tagged.tags, OPEN)));
        if (tagged.check.service !== "") expect(() => rows.check(tagged, CLOSED)).toThrow(OutputDenied);
      }
    }
  }
});
