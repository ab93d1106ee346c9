import { expect, test } from "bun:test";
import { resultReply } from "../../../src/api/consul/prepared/result-reply.ts";
import { Query } from "../../../src/api/consul/query.ts";
import { executeQuery } from "../../../src/app/index.ts";
import {
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  OutputGate,
  registration,
} from "../../../src/fsm/index.ts";
import { SharedLists } from "../../../src/replica/reads/shared-lists.ts";

const fsm = createKonsulFsm();
const apply = (command) =>
  fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time: 0, data: encodeCommand(command) });
const register = (node) => apply(registration(nodeInput(node), { service: instanceInput("web") }));
const lists = { tags: [], ignoredChecks: [], nodeMeta: [], serviceMeta: [], datacenters: [] };
const selection = { ...lists, service: "web", isOnlyPassing: false, near: "", nearestCount: 0, hasTargets: false };
apply({ kind: "query-set", index: 0, query: { id: "id", name: "q", session: "", secretHash: "", ttl: "", selection } });
for (let at = 0; at < 100; at += 1) register(`n${at}`);

// Each step seems to take long.
const clock = { time: 0, now: () => (clock.time += 5), defer: setImmediate };
const context = { replica: { fsm, lists: new SharedLists(fsm, clock, {}) }, datacenter: "dc1", random: Math.random };
const ALL = { key: "all", visible: (placed) => placed, gate: OutputGate.OPEN };
const execute = (reader) => executeQuery(context, { name: "q", agent: "", reader: () => reader });

test("a burst selects and serializes once, gives each caller its own order, and leaves turns", async () => {
  let checkCount = 0;
  const reader = { ...ALL, key: "counted", gate: new OutputGate(() => (checkCount += 1) > 0) };
  const call = { context, query: new Query(""), request: new Request("http://agent") };
  const first = execute(reader);
  await resultReply(call, first);
  checkCount = 0;
  const replies = Promise.all(Array.from({ length: 10 }, async () => resultReply(call, execute(reader))));
  expect(await Promise.race([replies, new Promise((resolve) => void setImmediate(resolve, "turn"))])).toBe("turn");
  const orders = (await replies).map(({ body }) => JSON.parse(body.bytes).Nodes.map(({ Node }) => Node.Node));
  expect([checkCount, new Set(orders.map(String)).size]).toEqual([0, 10]);
  for (const order of orders) expect(new Set(order).size).toBe(first.selected.instances.length);
});

test("nothing is shared across permissions or changes, and a result notices a revocation", () => {
  const reader = { ...ALL };
  const first = execute(reader);
  let filteredCount = 0;
  Object.assign(reader, { key: "none", visible: () => undefined, onFiltered: () => (filteredCount += 1) });
  expect([execute(reader).instances, execute(reader).instances, filteredCount]).toEqual([[], [], 2]);
  register("new");
  expect([execute(ALL).instances.length, first.isStillAllowed()]).toEqual([101, false]);
});
