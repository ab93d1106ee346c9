import { applicationOfWriter } from "../../../acl/index.ts";
import type { ServerContext } from "../../context.ts";
import type { ProblemEntry } from "./problem.ts";

export const HISTORY_PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  {
    kind: "history_short",
    concerns: "cluster",
    *find({ history, replica }) {
      const shortage = history?.shortage;
      if (shortage === undefined) return;
      const { begun, author } = shortage;
      const application = author && applicationOfWriter(replica.fsm.acl, author);
      const loss =
        begun === undefined
          ? "Old values of keys that change often are dropped."
          : `Changes before ${new Date(begun).toISOString()} were deleted, although history.keep covers them.`;
      yield {
        level: "warning",
        stage: begun === undefined ? "values" : "changes",
        title: "The history is at its size limit",
        text: `${loss} Write less, or raise history.max_bytes or lower history.keep on all servers.`,
        culprit: application && { application, predicate: "has written the most" },
      };
    },
  },
];
