import { drainMicrotasks } from "bun:jsc";
import { utf8 } from "../../../src/base/index.ts";
import {
  createKonsulFsm,
  INDEX_MARGIN,
  instanceInput,
  nodeInput,
  registration,
  type Command,
} from "../../../src/fsm/index.ts";
import { applyNext } from "../../../src/fsm/testing/log.ts";
import { NEW_VERSION } from "../host.ts";
import { backupOf, restoreCommands } from "../life/restore.ts";
import type { Scenario } from "./scenario.ts";
import type { Scene } from "./scene.ts";

/** The commands that restore a backup with one key, and no services. */
function restoreOfOneKey(stamp: number): readonly Command[] {
  const source = createKonsulFsm();
  applyNext(source, { kind: "kv-set", key: utf8("a"), value: utf8("1"), flags: 0n });
  return restoreCommands(backupOf(source, NEW_VERSION), { id: "r", stamp });
}

function write(scene: Scene, number: number, command: Command): void {
  const { process } = scene.host(number);
  let isDone = false;
  process?.enter(() => {
    void process.full?.replica.write(command).then(({ kind }) => (isDone = kind === "done"));
  });
  scene.until(`${command.kind} is written`, () => isDone);
}

/** The follower begins with a snapshot of the restored state, which has no row of the registry. */
function startsAfterRestore(scene: Scene): void {
  scene.world.scheduler.afterEach = drainMicrotasks;
  for (const host of scene.world.hosts) host.install(NEW_VERSION, 1);
  scene.world.isUpgraded = true;
  scene.hireOperator();
  scene.run(1000);
  scene.lead(0);
  const { fsm } = scene.host(0).process?.full ?? {};
  if (fsm === undefined) throw new RangeError("The leader must run, with the application");
  scene.until("the registry is of version 2", () => fsm.registry.isConverted);
  for (const command of restoreOfOneKey(fsm.stateIndex + INDEX_MARGIN)) write(scene, 0, command);
  scene.run(1000);
  const { process } = scene.host(2);
  let isTaken = false;
  process?.enter(() => process.node?.takeSnapshot(({ kind }) => (isTaken = kind === "taken")));
  scene.until("the follower has a snapshot", () => isTaken);
  scene.crash(2);
  scene.restart(2);
  // The oracle compares the states and the answers of all nodes after each entry.
  for (let port = 1; port < 9; port += 1)
    write(scene, 0, registration(nodeInput("n"), { service: instanceInput("web", { port }) }));
  scene.finish();
}

/** Restores of a backup. */
export const RESTORED: readonly Scenario[] = [
  {
    claim: "a node that starts after a restore has the same state as the others",
    setup: { hosts: 3, voters: 3, options: { machine: "full" } },
    play: startsAfterRestore,
  },
];
