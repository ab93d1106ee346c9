export { answerForFollower, type DnsDetour } from "./detour.ts";
export { DnsServer } from "./dns-server.ts";
export { foundInstances } from "./found-endpoints.ts";
export { LookupCache } from "./lookup-cache.ts";
export type { AgentLookup, Found, Lookup, Lookups } from "./lookups.ts";
export { isProtocol, queryName } from "./readings.ts";
export { RemoteCatalog } from "./remote-catalog.ts";
export { changeIndexOf, StandIns } from "./stand-ins.ts";
export { Zone, type DnsPermissions, type ZoneOptions } from "./zone.ts";
