export { registrationProblem } from "../api/consul/index.ts";
export { dumpLog } from "./offline/log-dump.ts";
export { runAgent } from "./run-agent.ts";
export { unfinished } from "./unfinished.ts";
export { inspectFolder, recoverFolder, type FolderFindings } from "./offline/recovery.ts";
