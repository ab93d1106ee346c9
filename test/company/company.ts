import { createPrng, type Prng } from "../../src/base/index.ts";
import { keysOf, type Key } from "./keys.ts";

export const TEAM_NAMES = ["payments", "search", "shop"] as const;
export type TeamName = (typeof TEAM_NAMES)[number];

export interface Company {
  /** The teams share the hosts. */
  readonly hosts: readonly Host[];
  readonly teams: readonly Team[];
}

export interface Host {
  readonly name: string;
  readonly address: string;
  readonly zone: string;
}

export interface Team {
  readonly name: TeamName;
  /** The rules of its ACL policy, in the native format. */
  readonly rules: readonly object[];
  readonly services: readonly string[];
  readonly instances: readonly Instance[];
  readonly keys: readonly Key[];
}

export interface Instance {
  readonly service: string;
  /** Unique only on its host. */
  readonly id: string;
  readonly host: Host;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
}

export interface CompanyOptions {
  readonly scale?: number;
  readonly seed?: number;
}

const COMPONENTS: Readonly<Record<TeamName, string>> = {
  payments: `api ledger-export accounts billing-worker gift-cards tax vat-check audit-log pdf-export refunds fraud
    legacy-settlement-reconciliation-and-reporting-worker`,
  search: "api indexer ranking suggestions catalog-import recommendations geo-lookup translations cache-warmer",
  shop: `gateway web basket checkout image-resizer orders inventory promotions loyalty delivery-slots email-sender
    parcel-tracking customer-notification-preferences-projection-rebuilder`,
};

const AT_SCALE_1 = { hosts: 180, servicesPerTeam: 100, instances: 2000, keysPerTeam: 10_000 };
const SCALE_MIN = 0.02;
/** More than the mean number of a service's instances, so that they fit at any scale. */
const HOST_COUNT_MIN = 12;

/** The same options give the same company. Only the scale decides the names of hosts, services and keys. */
export function createCompany({ scale = 1, seed = 1 }: CompanyOptions = {}): Company {
  if (!Number.isFinite(scale) || scale < SCALE_MIN) throw new RangeError(`The scale must be ${SCALE_MIN} or more`);
  if (!Number.isSafeInteger(seed)) throw new RangeError("The seed must be an integer");
  const random = createPrng(seed);
  const scaled = (count: number): number => Math.round(count * scale);
  const hosts = Array.from({ length: Math.max(HOST_COUNT_MIN, scaled(AT_SCALE_1.hosts)) }, (_, at) => hostAt(at));
  const teams = TEAM_NAMES.map((name, at): Team => {
    const components = componentsOf(name, scaled(AT_SCALE_1.servicesPerTeam));
    const services = components.map((component) => `${name}-${component}`);
    const instanceCount = Math.floor((scaled(AT_SCALE_1.instances) + at) / TEAM_NAMES.length);
    return {
      name,
      rules: rulesOf(name),
      services,
      instances: instancesOf(services, hosts, instanceCount, random.fork()),
      keys: keysOf(name, components, scaled(AT_SCALE_1.keysPerTeam), random.fork()),
    };
  });
  return { hosts, teams };
}

/** Its address is in the range that is reserved for benchmarks. */
function hostAt(index: number): Host {
  return {
    name: `host-${String(index + 1).padStart(3, "0")}`,
    address: `198.18.${Math.floor(index / 250)}.${(index % 250) + 1}`,
    zone: "abc".charAt(index % 3),
  };
}

function componentsOf(team: TeamName, count: number): readonly string[] {
  const names = COMPONENTS[team].split(/\s+/);
  const rounds = Array.from({ length: Math.ceil(count / names.length) }, (_, round) =>
    names.map((name) => (round === 0 ? name : `${name}-v${round + 1}`)),
  );
  return rounds.flat().slice(0, count);
}

function rulesOf(team: TeamName): readonly object[] {
  return [
    { resource: "kv", prefix: `${team}/`, capabilities: ["read", "list", "write", "delete"] },
    { resource: "service", prefix: `${team}-`, capabilities: ["read", "register", "deregister"] },
    { resource: "health", prefix: `${team}-`, capabilities: ["read", "write"] },
    { resource: "session", capabilities: ["read", "write"] },
  ];
}

/** Every service gets an instance. The first services get most of the others, at most one on each host. */
function instancesOf(services: readonly string[], hosts: readonly Host[], count: number, random: Prng): Instance[] {
  const placements = services.map((service) => ({ service, used: new Set([random.pick(hosts)]) }));
  for (let placedCount = services.length; placedCount < count;) {
    const used = placements[Math.floor(random.float() ** 3 * services.length)]?.used;
    const host = random.pick(hosts);
    if (used === undefined || used.has(host)) continue;
    used.add(host);
    placedCount += 1;
  }
  return placements.flatMap(({ service, used }, index) => {
    const port = random.between(8000, 30_000);
    const protocol = random.pick(["http", "grpc"]);
    return [...used].map((host, at) => {
      const isCanary = at % 10 === 1;
      return {
        service,
        id: index % 4 === 1 ? `${service}-${at + 1}` : service,
        host,
        port,
        tags: isCanary ? [protocol, "canary"] : [protocol],
        meta: { zone: host.zone, version: isCanary ? "1.5.0" : "1.4.2" },
      };
    });
  });
}
