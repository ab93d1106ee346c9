import { expect, test } from "bun:test";
import { CLUSTER_VERSION_MAX, VERSION } from "../../../base/index.ts";
import { runningMembers } from "./upgrade.ts";

test("runningMembers() has the release that each member runs, even if its record has the previous one", () => {
  const old = { version: "0.1.0", commandVersion: 1 };
  const members = new Map(["a~0", "b~0", "c~0"].map((key) => [key, old]));
  const peers = [
    { key: "b~0", isConnected: true, version: "9.0.0", commandVersion: 9 },
    { key: "c~0", isConnected: false, version: "", commandVersion: 0 },
  ];
  const replica = { status: () => ({ self: "a~0", core: { peers, membership: { members } } }) };
  expect(runningMembers({ replica }).map(({ member }) => member)).toEqual([
    { version: VERSION, commandVersion: CLUSTER_VERSION_MAX },
    { version: "9.0.0", commandVersion: 9 },
    old,
  ]);
});
