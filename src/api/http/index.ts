export { bearerOf, type Api, type Refused, type Routes, type Shown, type Target } from "./api.ts";
export { createApp, type App } from "./app.ts";
export { audited, reportingNames, type AuditLine } from "./audit.ts";
export { bodyOf, isJson, parseJson, readBytes } from "./body.ts";
export { CommonHeaders } from "./common-headers.ts";
export {
  describeOperation,
  parameter,
  type Described,
  type QueryParameter,
  type RequestBody,
} from "./describe-route.ts";
export { isRead, refusal } from "./dispatch.ts";
export type { Endpoint, Method } from "./endpoint.ts";
export { Cors } from "./guard/browser.ts";
export { allowOrigins, guard } from "./guard/guard.ts";
export { refuseForeignHosts } from "./guard/known-hosts.ts";
export { RateLimit } from "./guard/rate-limit.ts";
export { EVENTS, WaitingLimit, WATCH_PATH } from "./guard/waiting-limit.ts";
export { PROBES } from "./probe.ts";
export { recordResponse } from "./record-response.ts";
export { requestId } from "./request-id.ts";
export { RequestMetrics } from "./request-metrics.ts";
export { RouteTable } from "./route-table.ts";
export { startHttpServer, type HttpServer, type Listening } from "./server.ts";
export { createStartingApp, STARTING, WAITING_FOR_CLUSTER, type Joining, type Waiting } from "./starting.ts";
