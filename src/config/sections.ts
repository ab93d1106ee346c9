import type { Setting } from "./setting.ts";
import { SETTINGS } from "./settings.ts";

/** The sections of `konsul agent --help` and of the reference, with their key prefixes. The longest match wins. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  General: ["data_dir", "datacenter", "node_ip", "node_meta"],
  "HTTP API": ["host", "port", "http_advertise_addr", "http.", "follower_writes", "consul.", "etcd."],
  "Clustering and Raft": ["raft.", "snapshots."],
  Autopilot: ["autopilot."],
  "Client agents": ["client", "agents.", "machine."],
  "Services and health checks": ["service_ttl", "deregister_after", "checks."],
  DNS: ["dns."],
  ACLs: ["acl.", "insecure"],
  TLS: ["auto_tls.", "tls.", "raft.tls."],
  History: ["history."],
  Backup: ["backup."],
  Limits: ["limits."],
  "Readiness thresholds": ["health."],
  "Logging and tracing": ["log_", "audit.", "tracing."],
};

export function settingsBySection(): ReadonlyMap<string, readonly Setting[]> {
  const bySection = Map.groupBy(SETTINGS, sectionOf);
  return new Map(Object.keys(SECTIONS).map((name) => [name, bySection.get(name) ?? []]));
}

function sectionOf({ key }: Setting): string {
  const [best] = Object.entries(SECTIONS)
    .flatMap(([name, prefixes]) =>
      prefixes.filter((prefix) => key.startsWith(prefix)).map((prefix) => ({ name, prefix })),
    )
    .toSorted((a, b) => b.prefix.length - a.prefix.length);
  if (best === undefined) throw new Error(`Add "${key}" to a section of SECTIONS in src/config/sections.ts`);
  return best.name;
}
