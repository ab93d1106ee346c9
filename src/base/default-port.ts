import { isObject } from "./is-object.ts";
import { foldName } from "./user-text.ts";

/**
 * Returns the default among the named `Ports` of a service in Consul's format, or else the first. Returns 0 if that is
 * no valid port, because `Ports` is stored without validation.
 */
export function defaultPortOf(service: unknown): number {
  const ports = fieldOf(service, "ports");
  if (!Array.isArray(ports)) return 0;
  const port = fieldOf(ports.find((one) => fieldOf(one, "default") === true) ?? ports[0], "port");
  return typeof port === "number" && Number.isInteger(port) && port > 0 && port <= 0xffff ? port : 0;
}

function fieldOf(json: unknown, foldedName: string): unknown {
  return isObject(json) ? Object.entries(json).find(([name]) => foldName(name) === foldedName)?.[1] : undefined;
}
