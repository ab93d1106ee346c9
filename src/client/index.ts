// The layer below the public API of `package.ts`, on which the command line is built.
export { isValidToken, parseAddresses } from "./addresses.ts";
export type * from "./api-types.ts";
export { distinct, follow } from "./blocking-query.ts";
export { ConnectionError, isTlsFailure } from "./connection-error.ts";
export { ForeignResponseError, hasCode, isTransient, isTransientStatus, KonsulError } from "./errors.ts";
export { followEvents, type ServerEvent } from "./event-stream.ts";
export { KeptSession, type SessionCalls } from "./kept-session.ts";
export { followPrefix, keyPages } from "./key-pages.ts";
export { Lock, type LockRequest } from "./lock.ts";
export { asDeclared, errorOf, withQuery, type Reply } from "./reply.ts";
export { mayBeApplied } from "./retry.ts";
export { sleep } from "./scope.ts";
export type { Credentials } from "./token.ts";
export { Transport, type AgentRequest } from "./transport.ts";
