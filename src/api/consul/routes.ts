import type { Route } from "./route.ts";
import { ACL_ROUTES } from "./routes/acl.ts";
import { AGENT_CHECK_ROUTES } from "./routes/agent-checks.ts";
import { AGENT_HEALTH_ROUTES } from "./routes/agent-health.ts";
import { AGENT_SERVICE_ROUTES } from "./routes/agent-services.ts";
import { AGENT_ROUTES } from "./routes/agent.ts";
import { AUTOPILOT_ROUTES } from "./routes/autopilot.ts";
import { CATALOG_ROUTES } from "./routes/catalog.ts";
import { EVENT_ROUTES } from "./routes/events.ts";
import { HEALTH_ROUTES } from "./routes/health.ts";
import { KEY_ROUTES } from "./routes/keys.ts";
import { MIGRATE_ROUTES } from "./routes/migrate.ts";
import { MONITOR_ROUTES } from "./routes/monitor.ts";
import { OPERATOR_ROUTES } from "./routes/operator.ts";
import { QUERY_ROUTES } from "./routes/queries.ts";
import { SESSION_ROUTES } from "./routes/sessions.ts";
import { SNAPSHOT_ROUTES } from "./routes/snapshot.ts";
import { STATUS_ROUTES } from "./routes/status.ts";
import { STUB_ROUTES } from "./routes/stubs.ts";
import { TXN_ROUTES } from "./routes/txn.ts";

/** All routes of Consul's API. */
export const CONSUL_ROUTES: readonly Route[] = [
  ...KEY_ROUTES,
  ...TXN_ROUTES,
  ...SESSION_ROUTES,
  ...CATALOG_ROUTES,
  ...MIGRATE_ROUTES,
  ...HEALTH_ROUTES,
  ...QUERY_ROUTES,
  ...AGENT_SERVICE_ROUTES,
  ...AGENT_HEALTH_ROUTES,
  ...AGENT_CHECK_ROUTES,
  ...AGENT_ROUTES,
  ...MONITOR_ROUTES,
  ...STATUS_ROUTES,
  ...OPERATOR_ROUTES,
  ...AUTOPILOT_ROUTES,
  ...SNAPSHOT_ROUTES,
  ...EVENT_ROUTES,
  ...ACL_ROUTES,
  ...STUB_ROUTES,
];
