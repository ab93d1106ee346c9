import { RELEASE, TERM } from "./cluster.ts";
import {
  ANYTHING,
  array,
  choice,
  integer,
  INTEGER,
  map,
  model,
  nullable,
  object,
  STRING,
  string,
  time,
} from "./schema.ts";

const BUILD_FIELDS = {
  version: RELEASE,
  commit: string("the commit that it was built from"),
  uptime_seconds: integer("the age of its process"),
};

export const HEALTH = model("Health", "the health of this server", {
  status: choice(["healthy", "degraded", "unhealthy"], "`degraded`: a check warns; `unhealthy`: a check fails"),
  ...BUILD_FIELDS,
  started_at: time("when it started; a change means a restart"),
  checks: map(
    object("a check", { status: choice(["pass", "warn", "fail"], "its result"), message: string("the details") }),
    "by name: `storage`, `leader`, `quorum`, `voters`, `replication_lag`, `recent_elections`, `peers_reachable`, `peers_healthy`, `capacity`, `configuration`, `clocks`, `service_checks`, `data`, and `restore` while a new cluster waits for its backup",
  ),
  services: object("the catalog", {
    instances: integer("the number of service instances"),
    passing: integer("the number of passing ones"),
  }),
  kv_store: object("the key-value store", {
    keys: integer("the number of keys"),
    state_bytes: integer("the size of the state, which `limits.max_state_bytes` limits"),
  }),
  raft: object("its Raft state", {
    role: choice(["leader", "follower", "pre-candidate", "candidate", "learner", "removed"], "its role"),
    term: TERM,
    commit_index: integer("the last committed index"),
    applied_index: integer("the last applied index"),
  }),
  "data_comparison?": choice(
    ["different", "equal", "pending", "unavailable"],
    "how its data compares with that of the other servers: the first of these results that one of them has. `unavailable`: none is connected whose release can compare",
  ),
});

export const LIVENESS = model("Liveness", "the process is running", {
  status: choice(["live"], "always `live`"),
  "time?": time("the agent's time; absent while it starts"),
});

export const READINESS = model("Readiness", "whether the agent can serve requests", {
  status: choice(["ready", "not ready"], "`not ready` has status 503"),
  "reason?": string("why it is not ready"),
});

export const DEBUG_REPORT = model("DebugReport", "this server's part of a support bundle", {
  ...BUILD_FIELDS,
  runtime: object("the runtime", {
    bun: string("Bun's version"),
    platform: string("the operating system"),
    arch: string("the CPU architecture"),
    pid: integer("the process ID"),
  }),
  memory: map(INTEGER, "memory usage in bytes, such as `rss` and `heapUsed`"),
  heap: nullable(
    object("the main thread's heap; null without `collect`", {
      bytes: integer("its size"),
      outside_bytes: integer("the memory that its objects hold outside of it"),
      objects: map(INTEGER, "the number of objects of the most frequent types"),
    }),
  ),
  settings: map(ANYTHING, "the configuration, with secrets redacted"),
  log: array(STRING, "the last log lines"),
  profile: nullable(map(ANYTHING, "the CPU profile; null without `profile`")),
});
