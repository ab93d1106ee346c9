import { heapStats } from "bun:jsc";
import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { ApiError, type Context, type ValueOf } from "../../../app/index.ts";
import { COMMIT, isObject } from "../../../base/index.ts";
import { profileCpu } from "../../../telemetry/index.ts";
import { parameter } from "../../http/index.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { DEBUG_REPORT } from "../schemas/agent.ts";

export function debugRoute(router: Router): void {
  router.get("/debug", debug, {
    isServedBeforeRestore: true,
    needs: CLUSTER_ADMIN,
    takesLong: true,
    withOtherDatacenter: "refused",
    summary: "Returns this server's redacted configuration, its last log lines and a CPU profile",
    query: [
      parameter("profile", "integer", "the duration of a CPU profile in seconds, 0 to 60; none by default"),
      parameter("collect", "boolean", "collects garbage first, and reports the live heap"),
    ],
    responses: { 200: DEBUG_REPORT, 409: "another CPU profile is in progress" },
  });
}

const PROFILE_SECONDS_MAX = 60;
/** The number of object types that are reported. */
const HEAP_TYPES = 40;

/**
 * The part of a support bundle that only the node itself has. Secrets are redacted from configuration and log lines.
 */
async function debug(context: Context, { respond }: Call<typeof DEBUG_REPORT>, query: Query): Promise<Response> {
  const seconds = query.integer("profile", { min: 0, max: PROFILE_SECONDS_MAX }) ?? 0;
  const profile = seconds === 0 ? null : await takeProfile(seconds);
  // Without a collection, a leak and uncollected garbage look the same.
  const isCollected = query.flag("collect");
  if (isCollected) context.debug.collect();
  const { settings, recentLines } = context.debug;
  return respond.json({
    version: context.version,
    commit: COMMIT,
    runtime: { bun: Bun.version, platform: process.platform, arch: process.arch, pid: process.pid },
    uptime_seconds: Math.round(performance.now() / 1000),
    memory: { ...process.memoryUsage() },
    heap: isCollected ? heapByType() : null,
    settings: { ...settings },
    log: recentLines(),
    profile,
  });
}

/** The object counts by type in the main thread's heap, the most frequent first. They help to identify a leak. */
function heapByType(): ValueOf<typeof DEBUG_REPORT>["heap"] {
  const { objectTypeCounts, heapSize, extraMemorySize } = heapStats();
  const counts = Object.entries(objectTypeCounts).toSorted(([, a], [, b]) => b - a);
  return {
    bytes: heapSize,
    outside_bytes: extraMemorySize,
    objects: Object.fromEntries(counts.slice(0, HEAP_TYPES)),
  };
}

async function takeProfile(seconds: number): Promise<ValueOf<typeof DEBUG_REPORT>["profile"]> {
  const profile = await profileCpu(seconds * 1000);
  if (isObject(profile)) return profile;
  throw new ApiError("conflict", "Another CPU profile of this node is in progress: retry when it is done");
}
