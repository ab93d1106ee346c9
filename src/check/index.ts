export * from "./allowed-networks.ts";
export * from "./check-runner.ts";
export { dial, NotAllowed, reasonOf, resolveForCheck, type Resolve } from "./dial.ts";
export type * from "./probe-result.ts";
export * from "./probe.ts";
export * from "./target.ts";
export { openFilesMax } from "./concurrency-limit.ts";
export type { Servers } from "./check-placement.ts";
