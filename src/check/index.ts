export * from "./allowed-networks.ts";
export * from "./check-runner.ts";
export { dial, NotAllowed, reasonOf, resolveForCheck, type AgentTls, type Resolve } from "./dial.ts";
export type * from "./probe-result.ts";
export * from "./probe.ts";
export { runProgram } from "./run-program.ts";
export * from "./target.ts";
export { openFilesMax } from "./concurrency-limit.ts";
export type { Servers } from "./check-placement.ts";
