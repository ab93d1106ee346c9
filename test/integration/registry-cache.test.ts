import { expect, test } from "bun:test";
import { RegistryCache } from "../../src/agent/client/registry-cache.ts";
import { packRows } from "../../src/agent/protocol/packed-rows.ts";
import {
  checkInput,
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  registration,
} from "../../src/fsm/index.ts";

test("a cache belongs to the lineage of its rows, not to that of a server that has sent none yet", () => {
  const fsm = createKonsulFsm({ watchWindow: 1 });
  const copy = new RegistryCache({
    clock: { now: () => 0 },
    fsm,
    onFollowed: () => undefined,
    onUnreadable: () => undefined,
  });
  const take = (from, to) => copy.take({ kind: "rows", from, to, since: 0, hasMore: false, rows: packRows([]) });
  expect(copy.begin({ lineage: "old" })).toBe(true);
  take(0, 1000);
  expect([copy.isReady, copy.position]).toEqual([true, { lineage: "old", index: 1000 }]);
  expect(copy.begin({ lineage: "new" })).toBe(true);
  // Should the old lineage return, its history may be another one.
  expect([copy.isReady, copy.position]).toEqual([false, { lineage: "old", index: 0 }]);
  take(0, 20);
  expect([copy.isReady, copy.position]).toEqual([true, { lineage: "new", index: 20 }]);
  expect(copy.begin({ lineage: "new" })).toBe(false);
});

test("a cache that cannot read what it gets does not ask for the same again with every change", () => {
  const fsm = createKonsulFsm({ watchWindow: 1 });
  const reasons = [];
  const copy = new RegistryCache({
    clock: { now: () => 0 },
    fsm,
    onFollowed: () => undefined,
    onUnreadable: (reason) => reasons.push(reason),
  });
  const take = (from, to, rows) => copy.take({ kind: "rows", from, to, since: 0, hasMore: false, rows });
  expect(take(10, 11, packRows([]))).toBe(false);
  take(0, 11, Uint8Array.of(0, 9));
  expect(take(11, 12, packRows([]))).toBe(true);
  expect([reasons.length, copy.isReady]).toEqual([1, false]);
  take(0, 12, packRows([]));
  expect(copy.isReady).toBe(true);
});

test("a cache that lacks rows is none, however many changes come later", () => {
  const source = createKonsulFsm();
  const apply = (index, command) => source.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  for (const [at, name] of ["a", "b"].entries()) apply(at + 1, registration(nodeInput(name)));
  const fsm = createKonsulFsm({ watchWindow: 1 });
  const copy = new RegistryCache({
    clock: { now: () => 0 },
    fsm,
    onFollowed: () => undefined,
    onUnreadable: () => undefined,
  });
  const take = (from, to, rows) =>
    copy.take({ kind: "rows", from, to, since: 0, hasMore: false, rows: packRows(rows) });
  const [first, ...others] = source.registry.rows.all();
  take(0, 2, [...others, { ...first, row: Uint8Array.of(9) }]);
  expect(take(2, 3, [])).toBe(true);
  expect([copy.isReady, copy.position.index]).toEqual([false, 0]);
  take(0, 3, [first, ...others]);
  expect([copy.isReady, copy.position.index]).toEqual([true, 3]);
});

test("a full sync in parts counts when its last part is there, and replaces all that was before", () => {
  const source = createKonsulFsm();
  const apply = (index, command) => source.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  const names = Array.from({ length: 9 }, (_, at) => `n${at}`);
  for (const [at, name] of names.entries())
    apply(at + 1, registration(nodeInput(name), { service: instanceInput("web"), checks: [checkInput("up")] }));
  const fsm = createKonsulFsm({ watchWindow: 1 });
  const copy = new RegistryCache({
    clock: { now: () => 0 },
    fsm,
    onFollowed: () => undefined,
    onUnreadable: () => undefined,
  });
  const named = [];
  fsm.registry.onChange(({ isReset, nodes, instances, checks }) => {
    if (isReset) named.push(nodes.length + instances.length + checks.length);
  });
  const take = (index) => {
    const rows = [...source.registry.rows.all()];
    const [parts, seen] = [4, []];
    for (let part = 0; part < parts; part += 1) {
      seen.push(fsm.registry.nodes().length);
      const size = Math.ceil(rows.length / parts);
      const packed = packRows(rows.slice(part * size, (part + 1) * size));
      copy.take({ kind: "rows", from: 0, to: index, since: 0, hasMore: part < parts - 1, rows: packed });
    }
    return seen;
  };
  expect(take(9)).toEqual([0, 0, 0, 0]);
  expect(fsm.registry.instancesOf("web")).toEqual(source.registry.instancesOf("web"));
  apply(10, { kind: "registry-deregister", node: "n3" });
  expect(take(10)).toEqual([9, 9, 9, 9]);
  expect(fsm.registry.nodes().map(({ name }) => name)).toEqual(names.filter((name) => name !== "n3"));
  expect(fsm.registry.instancesOf("web")).toEqual(source.registry.instancesOf("web"));
  // All rows together could be too many.
  expect(named).toEqual([0, 0]);
});
