/**
 * The probes of load balancers and orchestrators. They are served before the node has a cluster, and however often
 * they come.
 */
export const PROBES = { live: "/health/live", ready: "/health/ready" } as const;

/** Undefined: the path is no probe. */
export function probeOf(pathname: string): keyof typeof PROBES | undefined {
  // The whole path counts, because a key may end like a probe.
  const path = pathname.endsWith("/") ? pathname.slice(0, -1) : pathname;
  return path === PROBES.live ? "live" : path === PROBES.ready ? "ready" : undefined;
}
