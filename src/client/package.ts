/// <reference lib="esnext.disposable" preserve="true" />
// The public API of the package konsul-client.
export type { CallOptions, Duration, PointInTime, ReadOptions, Value } from "./arguments.ts";
export type { Entry } from "./entry.ts";
export { KonsulError, LockLostError, OutcomeUnknownError, type ErrorCode, type ErrorDetails } from "./errors.ts";
export { Konsul, type KonsulOptions } from "./konsul.ts";
export type * from "./kv-types.ts";
export type { KeyValueStore } from "./kv.ts";
export type { LoginOptions } from "./login.ts";
export type { CheckDefinition, Registration, ServiceDefinition } from "./registration.ts";
export type { DiscoverOptions, Discovery, Instance, InstanceFilter, Services } from "./services.ts";
export type { TokenSource } from "./token.ts";
export type { HeldLock, LeadOptions, LockOptions } from "./with-lock.ts";
