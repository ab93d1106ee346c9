import { SETTINGS, flagOf, variableOf, type Setting } from "../../src/config/index.ts";
import { blocks, code, plain, table } from "./markdown.ts";

/** The sections of the page, with the beginnings of their keys. The longest match decides. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  General: ["data_dir", "datacenter", "node_meta"],
  "HTTP API": ["host", "port", "http_advertise_addr", "http.", "follower_writes", "consul.", "etcd."],
  "Clustering and Raft": ["raft.", "snapshots."],
  Autopilot: ["autopilot."],
  "Client agents": ["client", "agents.", "machine."],
  "Services and health checks": ["service_ttl", "deregister_after", "checks."],
  DNS: ["dns."],
  ACLs: ["acl.", "insecure"],
  TLS: ["tls.", "raft.tls."],
  History: ["history."],
  Limits: ["limits."],
  "Readiness thresholds": ["health."],
  "Logging and tracing": ["log_", "audit.", "tracing."],
};

/** All settings, by section. */
export function settingsReference(): string {
  const bySection = Map.groupBy(SETTINGS, sectionOf);
  const head = ["Key", "Flag, environment variable", "Default", "Description"];
  return blocks(
    ...Object.keys(SECTIONS).flatMap((name) => [`## ${name}`, table(head, (bySection.get(name) ?? []).map(cellsOf))]),
  );
}

function sectionOf({ key }: Setting): string {
  const [best] = Object.entries(SECTIONS)
    .flatMap(([name, starts]) => starts.filter((start) => key.startsWith(start)).map((start) => ({ name, start })))
    .toSorted((a, b) => b.start.length - a.start.length);
  if (best === undefined) throw new Error(`Add "${key}" to a section of SECTIONS in scripts/docs/settings.ts`);
  return best.name;
}

function cellsOf(setting: Setting): readonly string[] {
  const choices = setting.choices === undefined ? "" : ` (${setting.choices.map(code).join(", ")})`;
  return [
    code(setting.key),
    `${code(`--${flagOf(setting)}`)}<br>${code(variableOf(setting))}`,
    code(setting.standard),
    `${setting.isLive === true ? "↻ " : ""}${plain(setting.help)}${choices}`,
  ];
}
