export { registrationProblem } from "../api/consul/index.ts";
export { readServiceFiles, serviceFilesProblem } from "./declared-services.ts";
export { dumpLog } from "./offline/log-dump.ts";
export { failureMessage, inspectDirectory, recoverDirectory, type DirectorySummary } from "./offline/recovery.ts";
export { runAgent } from "./run-agent.ts";
export { unfinished } from "./unfinished.ts";
export { validateFiles } from "./validate-files.ts";
