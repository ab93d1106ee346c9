import { expect, test } from "bun:test";
import { ByteReader, fromUtf8, utf8 } from "../../base/index.ts";
import { detailRowFormat } from "../acl/acl-detail.ts";
import { policyRowFormat } from "../acl/acl-row.ts";
import { roleRowFormat } from "../acl/role-row.ts";
import { createKonsulFsm, readState, type Command } from "../index.ts";
import { settingsRowFormat } from "../settings/settings-row.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import { methodSet, roleSet } from "../testing/acl-commands.ts";
import { applyNext, drain } from "../testing/log.ts";
import { AdaptedRows, type Adaptation } from "./adapted-rows.ts";

type Rows = readonly (readonly [section: number, bytes: Uint8Array])[];

const TOKEN = { accessor: "a", secretHash: "a".repeat(64), description: "app", policies: [], expiresAt: 0 };
const COMMANDS: readonly Command[] = [
  { kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n },
  { kind: "acl-policy-set", name: "native", description: "old", rules: [] },
  { kind: "acl-policy-write", name: "a", description: "old", rules: [], detail: "of a policy" },
  { kind: "acl-token-write", ...TOKEN, detail: "of a token" },
  roleSet("r", { datacenter: "east" }),
  methodSet("a"),
  ...["kept", "missing", "other"].map((name) => ({ kind: "settings-set", name, text: "old" }) as const),
];

const UNCHANGED: Adaptation = {
  policy: (row, detail) => ({ row, detail }),
  tokenDetail: (_accessor, _row, detail) => detail,
  role: (row) => row,
  keptSettings: [],
  presentSetting: () => undefined,
};

function backupRows(): Rows {
  const fsm = createKonsulFsm();
  for (const command of COMMANDS) applyNext(fsm, command);
  const rows: Rows[number][] = [];
  readState((section, bytes) => void rows.push([section, bytes])).part(drain(fsm.freeze()).bytes);
  return rows;
}

function adapted(changes: Partial<Adaptation>): Rows {
  const rows: Rows[number][] = [];
  const adapter = new AdaptedRows({ ...UNCHANGED, ...changes }, (section, bytes) => void rows.push([section, bytes]));
  for (const [section, bytes] of backupRows()) adapter.add(section, bytes);
  adapter.end();
  return rows;
}

function tableOf<Row>(rows: Rows, format: StoredRowFormat<Row>): Readonly<Record<string, Row>> {
  const readers = rows.filter(([section]) => section === format.section).map(([, bytes]) => new ByteReader(bytes));
  const table = Object.fromEntries(readers.map((reader) => [fromUtf8(reader.bytes()), format.read(reader)]));
  expect(Object.keys(table)).toHaveLength(readers.length);
  return table;
}

test("rows that need no change keep their bytes, and policies come last", () => {
  const { policies = [], others = [] } = Object.groupBy(backupRows(), ([section]) =>
    section === policyRowFormat.section ? "policies" : "others",
  );
  expect(policies).toHaveLength(2);
  expect(adapted({})).toEqual([...others, ...policies]);
});

test("a policy in Consul's format is adapted with its detail, and a native one stays", () => {
  const rows = adapted({ policy: (row, detail) => ({ row: { ...row, description: "new" }, detail: `${detail}!` }) });
  expect(tableOf(rows, policyRowFormat)).toMatchObject({ a: { description: "new" }, native: { description: "old" } });
  const details = tableOf(backupRows(), detailRowFormat);
  expect(tableOf(rows, detailRowFormat)).toEqual({ ...details, "policy/a": { json: "of a policy!" } });
});

test("a token's detail is adapted with its row, unlike that of a policy or auth method of its name", () => {
  const rows = adapted({ tokenDetail: (accessor, row, detail) => `${accessor}, ${row.description}, ${detail}` });
  const details = tableOf(backupRows(), detailRowFormat);
  expect(details).toHaveProperty("method/a");
  expect(tableOf(rows, detailRowFormat)).toEqual({ ...details, "token/a": { json: "a, app, of a token" } });
});

test("a role is adapted", () => {
  const rows = adapted({ role: (row) => ({ ...row, datacenter: "west" }) });
  expect(tableOf(rows, roleRowFormat)).toMatchObject({ r: { name: "r", datacenter: "west" } });
});

test("a kept setting has its present text, or stays missing", () => {
  const rows = adapted({
    keptSettings: ["kept", "missing", "added"],
    presentSetting: (name) => (name === "missing" ? undefined : "present"),
  });
  const texts = Object.entries(tableOf(rows, settingsRowFormat)).map(([name, { text }]) => [name, text]);
  expect(Object.fromEntries(texts)).toEqual({ kept: "present", added: "present", other: "old" });
});
