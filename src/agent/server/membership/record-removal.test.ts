import { expect, onTestFinished, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readMembershipRecord, storePaths } from "../../../storage/index.ts";
import { recordRemoval } from "./record-removal.ts";

test("a removal is recorded in the background", async () => {
  const config = { dataDir: mkdtempSync(join(tmpdir(), "konsul-removal-")) };
  onTestFinished(() => rmSync(config.dataDir, { recursive: true }));
  const identity = { clusterId: "c", nodeId: "n", epoch: { counter: 1 }, incarnation: "i" };
  const node = { observe: ({ onObservation }) => onObservation({ kind: "role", role: "removed" }) };
  const file = recordRemoval({ config }, { identity, node, returns: { isThere: false } });
  expect(readMembershipRecord(storePaths(config))).toBeUndefined();
  await file.settle();
  expect(readMembershipRecord(storePaths(config))).toMatchObject({ removed: "i" });
});
