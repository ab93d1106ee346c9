// A script can have a terminal too: `ssh -t HOST COMMAND` and `docker exec -it` create one for a single command.
import { runningProcess, type RunningProcess } from "../processes/process-list.ts";

/** Whether the terminal was created for this command, or for its script. False without /proc. */
export function isOnlyCommand(): boolean {
  return leaderOfOnlyJob(runningProcess(process.pid)) !== undefined;
}

/** Whether `ssh -t HOST COMMAND` runs this. Its terminal has the caller's width, even if a pipe takes the output there. */
export function isSshCommand(): boolean {
  const leader = leaderOfOnlyJob(runningProcess(process.pid));
  return leader !== undefined && /^(?:sshd|dropbear)/.test(runningProcess(leader.parent)?.name ?? "");
}

/** The session's leader, if `member` is in its process group. An interactive shell gives each job another group. */
function leaderOfOnlyJob(member: RunningProcess | undefined): RunningProcess | undefined {
  const leader = member && runningProcess(member.group);
  if (leader === undefined) return undefined;
  const parent = runningProcess(leader.parent);
  // With `use_pty`, sudo gives its command a terminal of its own, so the way that sudo was started decides.
  if (parent?.name === "sudo" && parent.group !== leader.group) return leaderOfOnlyJob(parent);
  return leader.pid === leader.session ? leader : undefined;
}
