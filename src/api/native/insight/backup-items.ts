import type { BackupProblemKind } from "../../../app/index.ts";
import { isObject } from "../../../base/index.ts";
import { nameList } from "./attention-item.ts";

type Fields = Readonly<Record<string, unknown>>;

const KIND_PREFIX = "backup_";

const TITLES: Readonly<Record<BackupProblemKind, string>> = {
  probe: "The backup store cannot be used",
  upload: "New writes are not being backed up",
  snapshot: "A snapshot cannot be backed up",
  check: "The backups cannot be checked",
  retention: "Old backups are not being deleted",
  gap: "The backups have a gap",
  fork: "The backups have a fork",
  configuration: "The backup settings or store differ",
};

const TITLE_BY_KIND: ReadonlyMap<unknown, string> = new Map(Object.entries(TITLES));

/** Adds the result of `backupView` to the overall status and the list of problems, in place of the leader's. */
export function withBackupItems(view: Fields, backup: Fields, labelOf: (id: string) => string): Fields {
  const { verdict, items } = view;
  const isFailing = backup["state"] === "failing";
  const others = objectsIn(items).filter(({ kind }) => !String(kind).startsWith(KIND_PREFIX));
  // One outage of the store is one problem, however many servers report it.
  const groups = Map.groupBy(objectsIn(backup["problems"]), ({ kind, message }) => JSON.stringify([kind, message]));
  const own = [...groups.values()].map((same) => itemOf(same, isFailing, labelOf));
  return {
    ...view,
    verdict:
      isFailing && isObject(verdict) && verdict["level"] === "ok"
        ? { ...verdict, level: "warning", title: "Continuous backup is failing", short: "Backup failing" }
        : verdict,
    items: [...others, ...own].toSorted((a, b) => Number(a["level"] === "warning") - Number(b["level"] === "warning")),
    backup,
  };
}

function itemOf(same: readonly Fields[], isFailing: boolean, labelOf: (id: string) => string): Fields {
  const { kind, server, message } = same[0] ?? {};
  // A later release may report other kinds.
  const title = TITLE_BY_KIND.get(kind) ?? "Continuous backup has a problem";
  const servers = nameList(same.map((one) => labelOf(String(one["server"]))).toSorted());
  const times = same.flatMap(({ since }) => (typeof since === "string" ? [since] : []));
  const isCritical = kind === "gap" || kind === "fork" || (isFailing && (kind === "upload" || kind === "snapshot"));
  return {
    kind: KIND_PREFIX + String(kind),
    level: isCritical ? "critical" : "warning",
    subject: same.length === 1 ? { server } : {},
    since: times.toSorted()[0] ?? null,
    ends: null,
    title: kind === "probe" || kind === "configuration" ? `${title} on ${servers}` : title,
    text: `${String(message).replace(/\.$/, "")}.`,
    command: kind === "gap" || kind === "fork" ? "konsul backup list --config /etc/konsul/konsul.yaml" : null,
  };
}

function objectsIn(list: unknown): readonly Fields[] {
  return Array.isArray(list) ? list.filter(isObject) : [];
}
