// What the command line of Consul shares with that of Konsul.
export { KeptSession, type SessionCalls } from "../client/index.ts";
export { keepLoopbackDirect } from "./agent-api/proxy.ts";
export { toRecord } from "./agent-api/json-record.ts";
export { makeAuthority, makeCertificate, type Name } from "./certificates.ts";
export { isStandardOutput, replaceFile, writeChecked } from "./checked-file.ts";
export { ConsulClient, keyPath, naming, shaped, type Answer } from "./consul-api/client.ts";
export { VARIABLES, type Target } from "./consul-api/target.ts";
export { CommandFailed, fromFile, fromSystem, Unreachable, UsageError } from "./failures.ts";
export { readBytes, readText } from "./given.ts";
export { readEntry, type Entry } from "./kv/entry.ts";
export { jsonObjects } from "./kv/json-values.ts";
export type { HeldCommand } from "./lock/held-command.ts";
export { patient, RETRY_MS, untilLed } from "./lock/patience.ts";
export { runHeld } from "./lock/run-held.ts";
export { stopTimes } from "./lock/stop-times.ts";
export { timeInName, writeBundle } from "./operations/support-bundle.ts";
export { writeNew } from "./new-files.ts";
