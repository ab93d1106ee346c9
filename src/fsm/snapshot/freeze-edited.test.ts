import { expect, test } from "bun:test";
import { ByteWriter, utf8 } from "../../base/index.ts";
import { detailKey, detailRowFormat } from "../acl/acl-detail.ts";
import { BackupCancelled, createKonsulFsm, type Command, type FrozenState, type KonsulFsm } from "../index.ts";
import { applyNext, drain } from "../testing/log.ts";

const hide = (accessor: string, detail: string): string => detail.replace("s3cret", `hidden for ${accessor}`);

function tokenWrite(accessor: string, detail: string): Command {
  const token = { accessor, secretHash: accessor.repeat(64), description: "", policies: [], expiresAt: 0 };
  return { kind: "acl-token-write", ...token, detail };
}

/** A key, a policy with the name of a token, and the tokens `a` and `b` with these details. */
function stateWith(a: string, b: string): KonsulFsm {
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n });
  applyNext(fsm, { kind: "acl-policy-write", name: "a", description: "", rules: [], detail: '"s3cret of a policy"' });
  applyNext(fsm, tokenWrite("a", a));
  applyNext(fsm, tokenWrite("b", b));
  return fsm;
}

/** Loading verifies the rows against the hash. */
function loaded(frozen: FrozenState): KonsulFsm {
  const { bytes, hash } = drain(frozen, 16);
  const fsm = createKonsulFsm();
  fsm.restoreStart();
  fsm.restorePart(bytes);
  fsm.restoreEnd({ ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion });
  return fsm;
}

test("an edited backup loads as a state with the edited tokens, and the live state stays", () => {
  const fsm = stateWith('"s3cret"', '"other"');
  const before = drain(fsm.freeze());
  const expected = stateWith('"hidden for a"', '"other"');
  expect(loaded(fsm.freezeForBackup(hide)).stateHash()).toBe(expected.stateHash());
  expect(drain(fsm.freeze())).toEqual(before);
});

test("an edited backup has the tokens of the moment when it began", () => {
  const fsm = stateWith('"s3cret"', '"s3cret"');
  const frozen = fsm.freezeForBackup(hide);
  applyNext(fsm, { kind: "acl-token-delete", accessor: "b" });
  applyNext(fsm, tokenWrite("c", '"s3cret"'));
  expect(loaded(frozen).stateHash()).toBe(stateWith('"hidden for a"', '"hidden for b"').stateHash());
});

test("an edited backup lacks the details that a running restore has staged", () => {
  const fsm = stateWith("{}", "{}");
  const writer = new ByteWriter().bytes(detailKey("token", "c"));
  detailRowFormat.write(writer, { json: '"staged-secret"' });
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp: 1000 });
  const rows = [writer.finish()];
  applyNext(fsm, { kind: "restore-rows", id: "r", number: 0, section: detailRowFormat.section, rows });
  const hasSecret = (frozen: FrozenState): boolean => Buffer.from(drain(frozen).bytes).includes("staged-secret");
  expect([hasSecret(fsm.freezeForBackup()), hasSecret(fsm.freezeForBackup(hide))]).toEqual([true, false]);
  expect(loaded(fsm.freezeForBackup(hide)).acl.tokenCount).toBe(fsm.acl.tokenCount);
});

test("an edited backup can be cancelled", () => {
  const fsm = stateWith("{}", "{}");
  const frozen = fsm.freezeForBackup(hide);
  expect(fsm.cancelBackups()).toBe(1);
  expect(() => frozen.next(1000)).toThrow(BackupCancelled);
});
