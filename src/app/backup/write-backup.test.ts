import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../fsm/index.ts";
import { writeBackup } from "./write-backup.ts";

const SOURCE = { clusterId: "c", version: "1", takenAt: "" };

test("each part of a backup has a turn of the event loop of its own, however fast its reader is", async () => {
  const fsm = createKonsulFsm();
  for (let index = 1; index <= 20; index += 1) {
    const value = crypto.getRandomValues(new Uint8Array(60_000));
    const data = encodeCommand({ kind: "kv-set", key: utf8(`k${index}`), value, flags: 0n });
    fsm.apply({ kind: "command", index, time: 0, data });
  }
  let turns = 0;
  const defer = (task: () => void): void => {
    turns += 1;
    setImmediate(task);
  };
  let parts = 0;
  for await (const part of writeBackup(fsm.freeze(), SOURCE, { defer })) parts += Math.sign(part.length);
  expect(parts).toBeGreaterThan(5);
  expect(turns).toBeGreaterThanOrEqual(parts);
});
