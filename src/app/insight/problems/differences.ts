import type { MemberKey } from "../../../base/index.ts";
import type { ServerContext } from "../../context.ts";
import { memberNames, type Finding, type ProblemEntry, type Status } from "./problem.ts";

export const DIFFERENCE_RUNBOOK = '"Servers with different data" in docs/reference/recovery.md';

type Facts = Pick<ServerContext, "comparison">;

/** Servers whose states differ at the same index. */
export const DIFFERENCE_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "data_differs",
    concerns: "cluster",
    find: (context, status) => (needsAnnouncement(context, status) ? [] : findDifference(context, status)),
  },
  {
    kind: "data_differs",
    concerns: "self",
    find: (context, status) => (needsAnnouncement(context, status) ? findDifference(context, status) : []),
  },
];

/** Servers with their releases, such as `a, b on release 2.2.0 and c on release 2.3.0`. */
export function withReleases(status: Status, keys: readonly MemberKey[]): string {
  const byRelease = Map.groupBy(keys.toSorted(), (key) => status.core.membership.members.get(key)?.version);
  const groups = Array.from(byRelease, ([release = "unknown", group]) => {
    const labels = group.map((key) => memberNames(status, key).label);
    return `${labels.join(", ")} on release ${release}`;
  });
  return groups.join(" and ");
}

/**
 * The status is the leader's view, and a leader of an earlier release finds no difference by itself. Of the servers
 * that agree, the first one tells it.
 */
function needsAnnouncement({ comparison }: Facts, { core, self }: Status): boolean {
  if (core.leader === undefined || core.leader === self) return false;
  if (comparison.resultOf(core.leader) !== "unavailable") return false;
  return core.membership.members.keys().every((key) => key >= self || comparison.resultOf(key) !== "equal");
}

function findDifference({ comparison }: Facts, status: Status): readonly Finding[] {
  const differing = comparison.differences().map(({ key }) => key);
  if (differing.length === 0) return [];
  const equal = [...status.core.membership.members.keys()].filter((key) => comparison.resultOf(key) === "equal");
  return [
    {
      level: "critical",
      stage: differing.toSorted().join(),
      title: `The data of ${withReleases(status, differing)} differs from that of ${withReleases(status, [status.self, ...equal])}`,
      text: `Responses may have been wrong, and neither a restart nor a rollback repairs that. Stop any upgrade, keep all data directories, and follow ${DIFFERENCE_RUNBOOK}.`,
      health: ["data", "warn"],
    },
  ];
}
