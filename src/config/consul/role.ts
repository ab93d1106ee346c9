import type { Settings } from "./settings.ts";

/** Without `server = true`, Consul runs a client agent. */
export function isServerIn(settings: Settings, isDev: boolean): boolean {
  return settings.boolean("server") ?? isDev;
}

/** Why this agent cannot be what the settings ask for; undefined: it can. */
export function clientProblem(settings: Settings, isDev: boolean): string | undefined {
  if (isServerIn(settings, isDev) || settings.has("retry_join") || settings.has("start_join")) return undefined;
  return (
    "Without server = true (-server) this is a client agent, which needs servers: name them in retry_join. Set server = true " +
    "only if this machine shall vote and hold all data"
  );
}
