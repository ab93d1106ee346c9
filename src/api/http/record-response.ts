import type { Context, RequestContext } from "../../app/index.ts";
import { mayWait } from "./guard/waiting-limit.ts";
import type { RouteMetrics } from "./request-metrics.ts";

/** A route, as logs and metrics see it. */
export interface Counted {
  /** The pattern of the paths; also its name in logs and metrics. */
  readonly path: string;
  readonly metrics: RouteMetrics;
  /** By its nature it may take minutes. */
  readonly takesLong?: boolean;
}

/** The parts of the node that count and log an answer. */
export interface Counting {
  readonly clock: Pick<Context["clock"], "now">;
  readonly logger: Context["logger"];
}

/** The fields of a request that are counted and logged. */
type Finished = Pick<RequestContext, "startedAt" | "method" | "url" | "requestId">;

/** Slower answers are logged, unless the client has asked to wait. */
const SLOW_SECONDS = 1;

/** Counts an answer, whether a route or a shortcut gave it, and logs it if it was slow. */
export function recordResponse(
  deps: Counting,
  { path, metrics, takesLong = false }: Counted,
  asked: Finished,
  status: number,
): void {
  const { method, startedAt, requestId: request_id } = asked;
  const seconds = (deps.clock.now() - startedAt) / 1000;
  metrics.answered(method, status, seconds);
  if (seconds > SLOW_SECONDS && !takesLong && !isAskedToWait(asked)) {
    const slow = { method, route: path, status, seconds: seconds.toFixed(3), request_id };
    deps.logger.warn("A slow request", slow);
  }
  if (deps.logger.isEnabled("debug")) deps.logger.debug("Answered", { method, route: path, status, request_id });
}

function isAskedToWait({ url }: Pick<RequestContext, "url">): boolean {
  return mayWait(url) || url.searchParams.has("min_index");
}
