import type { ServerContext } from "../../context.ts";
import { DIFFERENCE_PROBLEMS } from "./differences.ts";
import { HISTORY_PROBLEMS } from "./history.ts";
import { MEMBER_PROBLEMS } from "./members.ts";
import type { Problem, ProblemEntry } from "./problem.ts";
import { RESOURCE_PROBLEMS } from "./resources.ts";
import { SETUP_PROBLEMS } from "./setup.ts";

/** The problems of servers. The log, the status with the web UI, `/health` and `konsul_problems` follow from this table. */
export const PROBLEMS: readonly ProblemEntry<ServerContext>[] = [
  ...DIFFERENCE_PROBLEMS,
  ...MEMBER_PROBLEMS,
  ...RESOURCE_PROBLEMS,
  ...HISTORY_PROBLEMS,
  ...SETUP_PROBLEMS,
];

/** The problems that this server sees now. */
export function findProblems(context: ServerContext): readonly Problem[] {
  const status = context.replica.status();
  return PROBLEMS.flatMap((type) => Array.from(type.find(context, status), (finding) => ({ ...finding, type })));
}
