/**
 * The questions of load balancers and orchestrators. They are answered before the node has a cluster, and however often
 * they come.
 */
export const PROBES = { live: "/health/live", ready: "/health/ready" } as const;

/**
 * Heartbeats, results of checks and renewals of sessions and leases, in all APIs: without them a service turns critical,
 * or a lock is lost.
 */
const SIGN_OF_LIFE =
  /^\/(?:heartbeat|health\/check|sessions\/[^/]+\/renew|v1\/session\/renew|v1\/agent\/check\/(?:pass|warn|fail|update)|v3\/lease\/keepalive)(?:\/|$)/;

export function isSignOfLife(pathname: string): boolean {
  return SIGN_OF_LIFE.test(pathname);
}

/** Undefined: the path is no probe. */
export function probeOf(pathname: string): keyof typeof PROBES | undefined {
  // The whole path counts, because a key may end like a probe.
  const path = pathname.endsWith("/") ? pathname.slice(0, -1) : pathname;
  return path === PROBES.live ? "live" : path === PROBES.ready ? "ready" : undefined;
}
