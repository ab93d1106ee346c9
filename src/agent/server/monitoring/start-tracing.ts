import { EMPTY_BYTES, VERSION, type Clock } from "../../../base/index.ts";
import { decodeTraces } from "../../../cluster/index.ts";
import { isLoopback, redact, type Config } from "../../../config/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import { openTracing, type Logger, type Tracing } from "../../../telemetry/index.ts";
import type { Peers } from "../peers.ts";
import { traceRaft } from "./trace-raft.ts";

/** Shortest time between two log lines about a collector that is down. */
const QUIET_MS = 60_000;

export interface StartTracingOptions {
  readonly config: Config;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: RaftNode;
  readonly nodeId: string;
  readonly peers: Peers | undefined;
}

/** Starts tracing of the node, and returns the tracer for the application. The result is empty while tracing is off. */
export async function startTracing(options: StartTracingOptions): Promise<{ readonly tracing?: Tracing }> {
  const { config, clock, logger, node, nodeId, peers } = options;
  const { isEnabled, endpoint, sampleRatio } = config.tracing;
  if (!isEnabled) return {};
  let quietUntil = -Infinity;
  const onFailure = (reason: string): void => {
    if (clock.now() < quietUntil) return;
    quietUntil = clock.now() + QUIET_MS;
    logger.warn("Cannot send traces: is there a collector at tracing.endpoint?", { reason });
  };
  bypassProxyIfLoopback(new URL(endpoint));
  const tracing = await openTracing({ endpoint, sampleRatio, nodeId, version: VERSION, onFailure });
  const hear = traceRaft({ tracing, node, clock, tell: (to, entries) => peers?.tellTraces(to, entries) });
  peers?.serve("trace", ({ body }, answer) => {
    hear(decodeTraces(body));
    answer(EMPTY_BYTES);
  });
  logger.info("Tracing enabled", { endpoint: redact(config).tracing.endpoint, sample_ratio: sampleRatio });
  return { tracing };
}

/**
 * A proxy cannot reach this host's loopback. The exporter takes exceptions only from the environment, because options
 * for its connections would replace its variables for certificates.
 */
function bypassProxyIfLoopback({ hostname }: URL): void {
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  if (!isLoopback(host)) return;
  const named = [process.env["no_proxy"], process.env["NO_PROXY"]].find((list) => list !== undefined && list !== "");
  if (named !== "*") process.env["no_proxy"] = named === undefined ? host : `${named},${host}`;
}
