import type { BackupProblemKind } from "../../../app/index.ts";
import type { BackupStatus } from "../../../client/api-types.ts";
import { nameList, type AttentionView, type ListedItem } from "./attention-item.ts";

type Problem = BackupStatus["problems"][number];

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

const TITLE_BY_KIND: ReadonlyMap<string, string> = new Map(Object.entries(TITLES));

/** Adds the result of `backupView` to the overall status and the list of problems, in place of the leader's. */
export function withBackupItems(
  view: AttentionView,
  backup: BackupStatus,
  labelOf: (id: string) => string,
): AttentionView {
  const { verdict, items } = view;
  const isFailing = backup.state === "failing";
  const others = items.filter(({ kind }) => !kind.startsWith(KIND_PREFIX));
  // One outage of the store is one problem, however many servers report it.
  const groups = Map.groupBy(backup.problems, ({ kind, message }) => JSON.stringify([kind, message]));
  const own = [...groups.values()].flatMap((same) => itemOf(same, isFailing, labelOf) ?? []);
  return {
    ...view,
    verdict:
      isFailing && verdict.level === "ok"
        ? { ...verdict, level: "warning", title: "Continuous backup is failing", short: "Backup failing" }
        : verdict,
    items: [...others, ...own].toSorted((a, b) => Number(a.level === "warning") - Number(b.level === "warning")),
    backup,
  };
}

function itemOf(same: readonly Problem[], isFailing: boolean, labelOf: (id: string) => string): ListedItem | undefined {
  if (same[0] === undefined) return undefined;
  const { kind, server, message } = same[0];
  // A later release may report other kinds.
  const title = TITLE_BY_KIND.get(kind) ?? "Continuous backup has a problem";
  const servers = nameList(same.map((one) => labelOf(one.server)).toSorted());
  const times = same.flatMap(({ since }) => since ?? []);
  const isCritical = kind === "gap" || kind === "fork" || (isFailing && (kind === "upload" || kind === "snapshot"));
  return {
    kind: KIND_PREFIX + kind,
    level: isCritical ? "critical" : "warning",
    subject: same.length === 1 ? { server } : {},
    since: times.toSorted()[0] ?? null,
    ends: null,
    title: kind === "probe" || kind === "configuration" ? `${title} on ${servers}` : title,
    text: `${message.replace(/\.$/, "")}.`,
    command: kind === "gap" || kind === "fork" ? "konsul backup list --config /etc/konsul/konsul.yaml" : null,
  };
}
