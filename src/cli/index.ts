// What the Consul-compatible CLI shares with Konsul's own.
export { KeptSession, type SessionCalls } from "../client/index.ts";
export {
  commandLine,
  connectionSettings,
  entryFlags,
  reportRemoved,
  settingsOf,
  valuesOf,
  withoutSecrets,
  type Setting,
} from "./acl/acl-removed.ts";
export { describePolicy, UNSCOPED_TEMPLATES } from "./acl/acl-replace.ts";
export { toRecord } from "./agent-api/json-record.ts";
export { hostOf, isOfThisMachine } from "./agent-api/one-agent.ts";
export { bypassProxyForLoopback } from "./agent-api/proxy.ts";
export { createCa, type Name } from "../pki/index.ts";
export { issueCertificate } from "./certificates.ts";
export { ConsulClient, keyPath, requireBody, withErrorContext, type ConsulResponse } from "./consul-api/client.ts";
export { VARIABLES, type Target } from "./consul-api/target.ts";
export {
  CommandFailed,
  failedResponseOf,
  readOrFail,
  Unreachable,
  unreadable,
  UsageError,
  valueOrFail,
} from "./errors.ts";
export { readBytes, readLimited, readText, spoolToTempFile, streamInput } from "./input.ts";
export { checkKeyArgument } from "./key-argument.ts";
export { runUnderLock, type LockedCommand } from "./lock/locked-command.ts";
export { lockWaitLog, RETRY_MS, retryUntilLeader, unlessUnreachable } from "./lock/retry.ts";
export { stopTimes } from "./lock/stop-times.ts";
export { uptimeMs } from "./lock/uptime.ts";
export { signInByBrowser } from "./login/browser-flow.ts";
export { writePrivateFile } from "./login/private-file.ts";
export { writeNewFiles } from "./new-files.ts";
export { fileTimestamp, writeBundle } from "./operations/support-bundle.ts";
export { NO_INHERITANCE, readInheritance, spawnCommand, type SpawnOptions } from "./processes/inheritance.ts";
export { isStandardOutput, replaceFile, writeVerified } from "./verified-file.ts";
export { onTerminal, stderr, stdout } from "./terminal/standard-output.ts";
export { WaitLog } from "./terminal/wait-log.ts";
export { isSystemError } from "./system-error.ts";
