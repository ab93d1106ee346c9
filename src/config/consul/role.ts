import type { Settings } from "./settings.ts";

/** Without `server = true`, Consul runs a client agent. */
export function isServerIn(settings: Settings, isDev: boolean): boolean {
  return settings.boolean("server") ?? isDev;
}
