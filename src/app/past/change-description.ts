import { fromUtf8 } from "../../base/index.ts";
import {
  isMaintenance,
  LAST_RESTORE,
  readRecorded,
  RECORDED_TABLES,
  type AclNeed,
  type RecordedRow,
  type RecordedTable,
} from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import { LAST_BACKUP } from "../insight/backup-records.ts";
import { firstLine } from "../insight/condition.ts";

/** Describes a change of anything but a key. */
export interface ChangeDescription {
  readonly of: "services" | "machines" | "access" | "cluster";
  /** The service, machine, setting, or object of the ACLs. For a token from a login, its subject. */
  readonly name: string;
  /** The instance of the service. */
  readonly instance?: string;
  /** `register`, `deregister`, `release`, `critical`, `passing`, …. */
  readonly kind: string;
  readonly was?: string;
  readonly now?: string;
  readonly text?: string;
}

/** The permission that a client needs to see it. */
export function permissionToSee({ of, name }: ChangeDescription): AclNeed {
  if (of === "services") return { resource: "service", capability: "read", scope: { exact: name } };
  return of === "access"
    ? { resource: "acl", capability: "admin", scope: { exact: "" } }
    : { resource: "cluster", capability: "read", scope: { exact: "" } };
}

type Sides<Name extends RecordedTable> = readonly [
  before: RecordedRow<Name> | undefined,
  after: RecordedRow<Name> | undefined,
  key: string,
];

/** By table. Undefined: the change is of no interest to operators. */
const DESCRIBERS: ReadonlyMap<number, (change: Changed) => ChangeDescription | undefined> = new Map([
  describer("checks", (before, after) => {
    const { service, instance, node } = after ?? before ?? { service: "", instance: "", node: "" };
    const subject =
      service === ""
        ? ({ of: "machines", name: node } as const)
        : ({ of: "services", name: service, instance } as const);
    const [isInMaintenance, wasInMaintenance] = [after, before].map((row) => row !== undefined && isMaintenance(row));
    if (isInMaintenance !== wasInMaintenance)
      return {
        ...subject,
        kind: isInMaintenance === true ? "maintenance" : "back",
        text: firstLine(after?.notes ?? ""),
      };
    // A new check that passes is no event.
    if (after === undefined || after.status === (before?.status ?? "passing")) return undefined;
    return { ...subject, kind: after.status, text: firstLine(after.output) };
  }),
  describer("instances", (before, after) => {
    const row = after ?? before;
    if (row === undefined || row.origin === "server") return undefined;
    const subject = { of: "services", name: row.service, instance: row.instance } as const;
    const [was, now] = [releaseOf(before), releaseOf(after)];
    if (before === undefined || after === undefined) {
      const text = `${row.address === "" ? row.node : row.address}${row.port === 0 ? "" : `:${row.port}`}`;
      return { ...subject, kind: after === undefined ? "deregister" : "register", text };
    }
    return was === now ? undefined : { ...subject, kind: "release", was, now };
  }),
  describer("nodes", (before, after) => {
    const row = after ?? before;
    if (row === undefined || row.kind === "derived" || (before !== undefined && after !== undefined)) return undefined;
    return { of: "machines", name: row.name, kind: after === undefined ? "deregister" : "register", text: row.address };
  }),
  describer("policies", (before, after, name) => ({ of: "access", name, kind: verbOf(before, after), text: "policy" })),
  describer("tokens", (before, after, accessor) => {
    const description = (after ?? before)?.description ?? "";
    return {
      of: "access",
      name: description === "" ? accessor : description,
      kind: verbOf(before, after),
      text: "token",
    };
  }),
  describer("tokenLinks", (before, after) => {
    const login = (after ?? before)?.login;
    return (
      login && { of: "access", name: login.subject, kind: verbOf(before, after), text: `token from ${login.method}` }
    );
  }),
  describer("roles", (before, after, id) => {
    const name = (after ?? before)?.name ?? id;
    return { of: "access", name, kind: verbOf(before, after), text: "role" };
  }),
  describer("authMethods", (before, after, name) => ({
    of: "access",
    name,
    kind: verbOf(before, after),
    text: "auth method",
  })),
  describer("bindingRules", (before, after, id) => {
    const { description = "", method = "" } = after ?? before ?? {};
    const name = description === "" ? id : description;
    return { of: "access", name, kind: verbOf(before, after), text: `binding rule of ${method}` };
  }),
  describer("settings", (_, after, name) => {
    const kind = SETTINGS.get(name);
    return kind === undefined || after === undefined ? undefined : { of: "cluster", name, kind, text: after.text };
  }),
]);

/** The settings whose changes are listed. */
const SETTINGS: ReadonlyMap<string, string> = new Map([
  [LAST_BACKUP, "backup"],
  [LAST_RESTORE, "restore"],
  ["autopilot", "autopilot"],
]);

function verbOf(before: unknown, after: unknown): string {
  return after === undefined ? "delete" : before === undefined ? "create" : "change";
}

/** The version of an instance, from its metadata. */
export function releaseOf(row: RecordedRow<"instances"> | undefined): string {
  const meta = new Map(row?.meta);
  return meta.get("release") ?? meta.get("version") ?? "";
}

type Changed = Pick<RowChange, "key" | "before" | "after">;

/** Pairs the number of a table with a function that describes a change of its rows. */
function describer<Name extends RecordedTable>(
  name: Name,
  describe: (...sides: Sides<Name>) => ChangeDescription | undefined,
): readonly [number, (change: Changed) => ChangeDescription | undefined] {
  const read = (row: Uint8Array | string | undefined): RecordedRow<Name> | undefined =>
    row instanceof Uint8Array ? readRecorded[name](row) : undefined;
  return [RECORDED_TABLES[name], ({ key, before, after }) => describe(read(before), read(after), fromUtf8(key))];
}

/** The changes of one entry, in which a token from a login is there once: with its links, which name its subject. */
export function withoutLoginTokens(entry: readonly RowChange[]): readonly RowChange[] {
  const { tokens, tokenLinks } = RECORDED_TABLES;
  const logins = entry.filter((change) => change.table === tokenLinks && describeChange(change) !== undefined);
  const accessors = new Set(logins.map(({ key }) => fromUtf8(key)));
  return entry.filter(({ table, key }) => table !== tokens || !accessors.has(fromUtf8(key)));
}

export function describeChange(change: Changed & Pick<RowChange, "table">): ChangeDescription | undefined {
  return DESCRIBERS.get(change.table)?.(change);
}
