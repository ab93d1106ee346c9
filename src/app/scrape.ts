import { isLinkAccessor } from "../fsm/index.ts";
import type { Sample } from "../telemetry/index.ts";
import type { Caller } from "./caller.ts";
import { isServer, type Context } from "./context.ts";
import type { ServiceLevel } from "./insight/service-state.ts";

/** Each name is a series in Prometheus, and an alert. */
const NAMED_MAX = 500;

/** The values of the label `state`. The bound leaves out the later ones first. */
const STATES: ReadonlyMap<ServiceLevel, string> = new Map([
  ["down", "down"],
  ["hurt", "degraded"],
]);

/** This agent's metrics in Prometheus' text format. A server adds the unhealthy services, as the caller may see them. */
export async function scrape(context: Context, caller: Caller): Promise<string> {
  if (!isServer(context)) return context.metrics.scrape();
  const readings = await context.insight.levels.get();
  const mayRead = readableServices(context, caller);
  const named: Sample[] = [];
  const unnamed: Sample[] = [];
  for (const [level, state] of STATES) {
    const names = [...readings.keys()].filter((name) => readings.get(name)?.level === level).toSorted();
    const shown = [
      ...names
        .values()
        .filter(mayRead)
        .take(NAMED_MAX - named.length),
    ];
    named.push(...shown.map((name) => ({ labels: { service_name: name, state }, value: 1 })));
    unnamed.push({ labels: { state }, value: names.length - shown.length });
  }
  const inMaintenance = [...readings.keys()]
    .filter((name) => readings.get(name)?.isInMaintenance === true && mayRead(name))
    .toSorted()
    .slice(0, NAMED_MAX);
  return context.metrics.scrape({
    konsul_service_unhealthy: named,
    konsul_services_unhealthy_unnamed: unnamed,
    konsul_service_maintenance: inMaintenance.map((name) => ({ labels: { service_name: name }, value: 1 })),
  });
}

/** Public metrics have checked no token, and a server with an old state serves metrics. Neither fails for a name. */
function readableServices({ clock }: Context, caller: Caller): (name: string) => boolean {
  if (caller.isOff) return () => true;
  const expiresAt = caller.identity?.expiresAt ?? 0;
  const isExpired = expiresAt > 0 && expiresAt <= clock.wall();
  if (isExpired || isLinkAccessor(caller.accessor) || caller.staleness() !== undefined) return () => false;
  const { may } = caller.reach("service");
  return (exact) => may({ resource: "service", capability: "read", scope: { exact } });
}
