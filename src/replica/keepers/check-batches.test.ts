import { expect, test } from "bun:test";
import { checkInput, createKonsulFsm, encodeCommand, nodeInput, registration, type Command } from "../../fsm/index.ts";
import { CheckBatches } from "./check-batches.ts";

test("CheckBatches returns each check once, with its row at the time of its batch", () => {
  const fsm = createKonsulFsm();
  const apply = (command: Command): void => {
    const index = fsm.appliedIndex + 1;
    fsm.apply({ index, kind: "command", time: index, data: encodeCommand(command) });
  };
  const checks = ["a", "b", "c", "d", "e"].map((id) => checkInput(id, { status: "passing" }));
  apply(registration(nodeInput("n"), { checks }));
  const batches = new CheckBatches(fsm.registry, 2);
  const next = (): readonly string[] => batches.next().map(({ id, status }) => `${id} ${status}`);
  expect(next()).toEqual([]);

  batches.start();
  expect(next()).toEqual(["a passing", "b passing"]);
  for (const checkId of ["b", "c"]) apply({ kind: "registry-deregister", node: "n", checkId });
  apply(registration(nodeInput("n"), { checks: [checkInput("d", { status: "critical" })] }));
  expect([next(), next(), next()]).toEqual([["d critical", "e passing"], [], []]);

  batches.start();
  expect(next()).toEqual(["a passing", "d critical"]);
  batches.end();
  expect(next()).toEqual([]);
});
