import { describe, expect, test } from "bun:test";
import { ByteReader, CLUSTER_VERSION_MAX, utf8 } from "../../base/index.ts";
import { commandSince } from "../command-versions.ts";
import { createKonsulFsm, encodeCommand, readState, type Command, type KonsulFsm } from "../index.ts";
import { checkInput, instanceInput, nodeInput, registration } from "../registry/registry-input.ts";
import { BackupRows } from "../restore/backup-rows.ts";
import { bindingSet, methodSet, roleSet } from "../testing/acl-commands.ts";
import { applyNext, drain, restoreFrom } from "../testing/log.ts";
import { querySet } from "../testing/query-commands.ts";
import { TABLE_NAMES, TABLES, type TableName } from "./tables.ts";

const STAMP = 2 ** 30;
const VERSIONS = Array.from({ length: CLUSTER_VERSION_MAX }, (_, at) => at + 1);

/** Commands that add rows to every table. Each row differs from those of another `name`. */
function commandsOf(name: string): readonly Command[] {
  const key = utf8(name);
  const terms = { name, ttlMs: 0, behavior: "release", lockDelayMs: 60_000 };
  const instance = {
    address: name,
    port: 1,
    tags: [],
    meta: [],
    weight: 1,
    ttlMs: 0,
    deregisterAfterMs: 0,
    checks: [],
  };
  return [
    { kind: "kv-set", key, value: key, flags: 0n },
    { kind: "settings-set", name, text: "{}" },
    { kind: "service-register", name, id: "1", instance },
    { kind: "session-create", id: name, terms },
    { kind: "session-create", id: `${name}-ended`, terms },
    { kind: "lock-acquire", key, value: key, flags: 0n, session: `${name}-ended` },
    { kind: "session-destroy", id: `${name}-ended` },
    { kind: "acl-policy-set", name, description: "", rules: [] },
    { kind: "acl-bootstrap", accessor: name, secretHash: key.toHex().padEnd(64, "0"), resetIndex: 0 },
    { kind: "once", key: name, command: encodeCommand({ kind: "kv-delete", key: utf8("missing") }) },
    { kind: "restore-begin", id: name },
    registration(nodeInput(name), { service: instanceInput(name), checks: [checkInput(name)] }),
    { kind: "acl-policy-write", name, description: "", rules: [], detail: "{}" },
    { kind: "event-fire", id: name, name, payload: key, node: "", service: "", tag: "" },
    { kind: "lease-grant", id: name, ttlMs: 1000 },
    roleSet(name),
    querySet(`id-${name}`, { name }),
    methodSet(name),
    bindingSet(name, name),
    { kind: "acl-token-roles", accessor: name, roles: [name] },
    { kind: "datacenter-invite", name, secretHash: "", expiresAt: 1 },
  ];
}

/** A state of this cluster version. `skipped` entries come first, so that the indexes of two states differ. */
function filled(name: string, version: number, skipped = 0): KonsulFsm {
  const fsm = createKonsulFsm();
  if (skipped > 0) fsm.skipTo(skipped);
  for (const command of commandsOf(name)) if (commandSince(command.kind) <= version) applyNext(fsm, command);
  return fsm;
}

function backupOf(fsm: KonsulFsm) {
  const frozen = fsm.freeze();
  const { bytes, hash } = drain(frozen);
  return { bytes, claim: { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion } };
}

/** The rows of a table in a snapshot. */
function rowsOf(fsm: KonsulFsm, name: TableName) {
  const { format } = TABLES[name];
  const rows = [];
  readState((section, bytes) => {
    const reader = new ByteReader(bytes);
    if (section === format.section) rows.push({ key: reader.bytes().toHex(), row: format.read(reader) });
  }).part(backupOf(fsm).bytes);
  return rows;
}

function batchesOf(source: KonsulFsm, version: number) {
  const { bytes, claim } = backupOf(source);
  const rows = new BackupRows(readState);
  const batches = [...rows.part(bytes), ...rows.end(claim)];
  return version < 4 ? batches.map((batch) => ({ ...batch, kind: "restore-rows" })) : batches;
}

/** As a leader of this cluster version restores. Returns the index of the restored rows. */
function restore(target: KonsulFsm, source: KonsulFsm, version: number): number {
  const { bytes, claim } = backupOf(source);
  const batches = batchesOf(source, version);
  const commands =
    version === 1
      ? [
          { kind: "restore-begin" },
          { kind: "restore-chunk", number: 0, bytes },
          { kind: "restore-commit", chunks: 1, ...claim },
        ]
      : [
          { kind: "restore-stage", stamp: STAMP },
          ...batches.map((batch, number) => ({ ...batch, number })),
          { kind: "restore-finish", count: batches.length },
        ];
  const result = commands.map((command) => applyNext(target, { ...command, id: "r" })).at(-1);
  expect(result.kind).toBe("restore-done");
  return result.modifyIndex;
}

test("each table has a number of its own, which leaves room for that of its staged copy", () => {
  const numbers = TABLE_NAMES.map((name) => TABLES[name].format.section);
  expect(new Set(numbers).size).toBe(numbers.length);
  expect(Math.max(...numbers)).toBeLessThan(100);
});

test("a restore that began at cluster version 1 refuses a backup with roles, which it would lose", () => {
  const target = filled("b", 1);
  const { bytes, claim } = backupOf(filled("a", 4));
  const commit = (backup) => {
    applyNext(target, { kind: "restore-begin", id: "r" });
    applyNext(target, { kind: "restore-chunk", id: "r", number: 0, bytes: backup.bytes });
    return applyNext(target, { kind: "restore-commit", id: "r", chunks: 1, ...backup.claim });
  };
  applyNext(target, { kind: "registry-convert" });
  expect(commit(backupOf(filled("a", 5)))).toEqual({
    kind: "restore-refused",
    reason: expect.stringContaining("acl-roles"),
  });
  expect(commit({ bytes, claim }).kind).toBe("restore-done");
});

describe.each(TABLE_NAMES)("the table %s", (name) => {
  const { format, since, restore: effect, isRecorded } = TABLES[name];
  // Cluster version 2 moves the services into the registry.
  const versions = name === "services" ? [1] : [...new Set([since, CLUSTER_VERSION_MAX])];

  test("has rows in snapshots from its cluster version on, and not before", () => {
    expect(VERSIONS.find((version) => rowsOf(filled("a", version), name).length > 0)).toBe(since);
  });

  test.each(versions)("reaches another member by a snapshot at cluster version %d", (version) => {
    const source = filled("a", version);
    const copy = filled("b", version);
    restoreFrom(copy, source);
    expect(rowsOf(copy, name)).toEqual(rowsOf(source, name));
    expect(copy.stateHash()).toBe(source.stateHash());
  });

  // Before cluster version 4 a restore leaves leases out, and says so.
  const restoring = name === "leases" ? [4, CLUSTER_VERSION_MAX] : versions;

  test.each(restoring)(`is restored as declared (${effect}) at cluster version %d`, (version) => {
    const source = filled("a", version);
    const target = filled("b", version, 100);
    const backup = rowsOf(source, name);
    const before = rowsOf(target, name);
    expect(Math.min(backup.length, before.length)).toBeGreaterThan(0);
    const stamp = restore(target, source, version);
    const after = rowsOf(target, name);
    if (effect === "keep") return expect(after).toEqual(before);
    // No row of either state is left as it was: an old index would let a client's old `cas` succeed.
    for (const row of before) expect(after).not.toContainEqual(row);
    if (effect === "clear") return backup.forEach((row) => expect(after).not.toContainEqual(row));
    const keys = after.map(({ key }) => key);
    expect(keys).toEqual(expect.arrayContaining(backup.map(({ key }) => key)));
    const gone = before.filter(({ key }) => !backup.some((row) => row.key === key));
    expect(gone.filter(({ key }) => keys.includes(key))).toEqual([]);
    for (const { row } of after)
      for (const [field, value] of Object.entries(row)) if (/index$/i.test(field)) expect(value).toBe(stamp);
    return undefined;
  });

  test(`is ${isRecorded ? "" : "not "}recorded by the history`, () => {
    const fsm = createKonsulFsm();
    const heard = new Set<number>();
    const ignore = () => undefined;
    fsm.follow({ entry: ignore, applied: ignore, takeBack: ignore, row: (section) => heard.add(section) });
    for (const command of commandsOf("a")) applyNext(fsm, command);
    expect(heard.has(format.section)).toBe(isRecorded);
  });
});
