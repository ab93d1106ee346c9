import { expect, test } from "bun:test";
import {
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  registration,
  type Command,
} from "../../fsm/index.ts";
import { drainLargeNode } from "./drain-node.ts";

test.each([
  ["goes at once with a thousand instances", { count: 1000, kind: "registered", before: 0 }],
  ["goes after its instances where it has more", { count: 1001, kind: "registered", before: 1001 }],
  ["keeps those that outlive it if it is a server", { count: 1001, kind: "server", before: 0 }],
] as const)("a node %s", async (_, { count, kind, before }) => {
  const fsm = createKonsulFsm();
  const apply = (command: Command) =>
    fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time: 0, data: encodeCommand(command) });
  for (let at = 0; at < count; at += 1)
    apply(registration(nodeInput("m", { kind }), { service: instanceInput("web", { id: `web-${at}` }) }));
  const written: Command[] = [];
  const write = async (command: Command) => {
    written.push(command);
    return Promise.resolve(apply(command));
  };
  await drainLargeNode(fsm, "m", write);
  expect([written.length, fsm.registry.instancesOn("m").length]).toEqual([before, count - before]);
});
