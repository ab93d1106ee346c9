import { expect, test } from "bun:test";
import { createKonsulFsm } from "../index.ts";
import { datacenterCommandsOf, datacenterLink } from "../testing/datacenter-commands.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyNext, restoreFrom } from "../testing/log.ts";
import { switchCommands } from "../testing/switched-restore.ts";

const INVITE = { kind: "datacenter-invite", name: "west", secretHash: "h", expiresAt: 5 } as const;
const UNLINK = { kind: "datacenter-unlink", name: "west" } as const;
const MOVED = { kind: "datacenter-moved" };

const tokensOf = (fsm) => fsm.acl.tokens().map(([accessor]) => Number(accessor.slice(-12)));

function linked(name: string, number: number) {
  const fsm = createKonsulFsm();
  applyNext(fsm, datacenterLink(name, number));
  return fsm;
}

test("the commands keep their bytes", () => {
  const golden = [
    "01d8010000007701000000680500000000000000",
    "01d901000000770000000000000000010000006301000b00000068747470733a2f2f613a3100000000000101000000732400000030303030303030302d313163372d346435612d623365392d303030303030303030303031400000006666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666666663100000000020000007b7d",
    "01da0100000077010000000000000001000b00000068747470733a2f2f623a31020000006361",
    "01db0100000077",
  ];
  expect(datacenterCommandsOf("w", 1).flatMap((command, at) => goldenProblems(command, golden[at]))).toEqual([]);
});

test("a link uses up the invitation, once, and replaces the earlier link's token", () => {
  const fsm = linked("west", 1);
  const { modifyIndex } = applyNext(fsm, INVITE);
  expect([tokensOf(fsm), fsm.datacenters.get("west").link.secret]).toEqual([[1], "s"]);
  expect(applyNext(fsm, datacenterLink("west", 2, modifyIndex)).kind).toBe("datacenter-changed");
  expect(applyNext(fsm, datacenterLink("west", 3, modifyIndex))).toEqual(MOVED);
  expect([tokensOf(fsm), fsm.datacenters.get("west").invitation.isUsed]).toEqual([[2], true]);
});

test("a link whose accessor is taken changes nothing", () => {
  const fsm = linked("west", 1);
  expect(applyNext(fsm, datacenterLink("north", 1))).toEqual(MOVED);
  expect(fsm.datacenters.get("north")).toBeUndefined();
});

test("new addresses neither revive an ended link nor get in the way of a new one", () => {
  const fsm = linked("west", 1);
  const { modifyIndex } = fsm.datacenters.get("west");
  const follow = { kind: "datacenter-follow", name: "west", seenAt: modifyIndex, addresses: ["b"], ca: "ca" };
  applyNext(fsm, follow);
  expect(fsm.datacenters.get("west")).toMatchObject({ modifyIndex, link: { addresses: ["b"], ca: "ca" } });
  applyNext(fsm, UNLINK);
  for (const command of [follow, { ...follow, seenAt: 0 }, UNLINK]) expect(applyNext(fsm, command)).toEqual(MOVED);
  expect([fsm.datacenters.list(), tokensOf(fsm), fsm.acl.hasDatacenters]).toEqual([[], [], false]);
});

test("a restore keeps the present links with their tokens, and takes neither from the backup", () => {
  const fsm = linked("west", 1);
  const [[accessor, { secretHash }]] = fsm.acl.tokens();
  for (const command of switchCommands(fsm, linked("north", 2), true)) applyNext(fsm, command);
  expect([fsm.datacenters.list().map(([name]) => name), tokensOf(fsm)]).toEqual([["west"], [1]]);
  expect([fsm.acl.identify(secretHash)?.accessor, fsm.acl.detail("token", accessor)]).toEqual([accessor, "{}"]);
  expect(fsm.acl.detail("token", datacenterLink("north", 2).link.accessor)).toBeUndefined();
});

test("a restore does not revive a link's deleted token", () => {
  const fsm = linked("west", 1);
  applyNext(fsm, { kind: "acl-token-delete", accessor: datacenterLink("west", 1).link.accessor });
  for (const command of switchCommands(fsm, linked("west", 1), true)) applyNext(fsm, command);
  expect(tokensOf(fsm)).toEqual([]);
});

test("listeners hear of entries and of snapshots", () => {
  const fsm = createKonsulFsm();
  let count = 0;
  const remove = fsm.datacenters.onChange(() => (count += 1));
  applyNext(fsm, INVITE);
  restoreFrom(fsm, linked("west", 1));
  remove();
  applyNext(fsm, UNLINK);
  expect(count).toBe(2);
});
