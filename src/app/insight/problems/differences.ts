import type { MemberKey } from "../../../base/index.ts";
import type { ServerContext } from "../../context.ts";
import { memberNames, type Finding, type ProblemEntry, type Status } from "./problem.ts";

const RUNBOOK = '"Diverged histories" in docs/reference/recovery.md';

type Facts = Pick<ServerContext, "comparison">;

/** Servers whose states differ at the same index. */
export const DIFFERENCE_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "data_differs",
    find: (context, status) => (needsAnnouncement(context, status) ? [] : findDifference(context, status)),
  },
  {
    kind: "data_differs",
    isAnnounced: true,
    find: (context, status) => (needsAnnouncement(context, status) ? findDifference(context, status) : []),
  },
];

/** Servers with their releases, such as `a on release 2.2.0 and b on release 2.3.0`. */
export function withReleases(status: Status, keys: readonly MemberKey[]): string {
  const named = keys.map((key) => {
    const release = status.core.membership.members.get(key)?.version ?? "unknown";
    return `${memberNames(status, key).label} on release ${release}`;
  });
  return named.toSorted().join(" and ");
}

/** The status is the leader's view, and a leader of an earlier release finds no difference by itself. */
function needsAnnouncement({ comparison }: Facts, { core, self }: Status): boolean {
  return core.leader !== undefined && core.leader !== self && comparison.resultOf(core.leader) === "unavailable";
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
      text: `Responses may have been wrong, and neither a restart nor a rollback repairs that. Stop any upgrade, keep all data directories, and follow ${RUNBOOK}.`,
      health: ["data", "warn"],
    },
  ];
}
