import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { writtenKeys } from "./written-keys.ts";

const commandsWith = (key: Uint8Array) => {
  const row = { key, value: utf8("v"), flags: 0n };
  const branches = (...failure) => ({ comparisons: [], success: [], failure });
  return [
    ...["kv-set", "lease-put", "lock-acquire", "lock-take"].map((kind) => ({ kind, ...row })),
    { kind: "kv-txn", operations: [{ op: "set", ...row }] },
    ...["set", "cas", "lock"].map((verb) => ({ kind: "txn", operations: [{ verb, ...row }] })),
    { kind: "etcd-txn", ...branches({ kind: "txn", txn: branches({ kind: "put", put: row }) }) },
  ];
};

test("a command has the keys that it may create, and no others", () => {
  const key = utf8("k");
  for (const command of [...commandsWith(key), { kind: "etcd-copy", copies: [{ key }] }])
    expect(writtenKeys(command), command.kind).toEqual([key]);
  for (const kind of ["kv-delete", "lock-release", "lock-return", "history-erase", "once"])
    expect(writtenKeys({ kind, key }), kind).toEqual([]);
});
