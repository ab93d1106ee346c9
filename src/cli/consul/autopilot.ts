import { CommandFailed, type ConsulClient } from "../index.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import {
  boolean,
  duration,
  FORMAT,
  number,
  rejected,
  string,
  wantsJson,
  type Command,
  type Flag,
} from "./declaration.ts";
import { out } from "./output.ts";

const ZONES = "Set raft.zone on each server, and run konsul cluster autopilot set redundancy_zones=true";
const MIGRATION = "Use konsul cluster autopilot set upgrade_migration=false";
const VERSION_TAG = "Upgrade migration compares the releases of the servers: see konsul cluster autopilot set";

/** The settings, each with its flag. */
const SETTINGS: Readonly<Record<string, readonly [name: string, flag: Flag]>> = {
  CleanupDeadServers: ["cleanup-dead-servers", boolean("whether dead servers are removed: =true or =false")],
  LastContactThreshold: ["last-contact-threshold", duration("time without contact after which a server is unhealthy")],
  MaxTrailingLogs: ["max-trailing-logs", number("log entries by which a healthy server may lag")],
  MinQuorum: ["min-quorum", number("dead servers are removed only while more than this are left")],
  ServerStabilizationTime: ["server-stabilization-time", duration("how long a new server is healthy before it votes")],
  RedundancyZoneTag: ["redundancy-zone-tag", rejected(string("metadata that names a zone"), ZONES)],
  DisableUpgradeMigration: ["disable-upgrade-migration", rejected(boolean("no migration"), MIGRATION)],
  UpgradeVersionTag: ["upgrade-version-tag", rejected(string("metadata that names a version"), VERSION_TAG)],
};
const PATH = "operator/autopilot/configuration";

export const AUTOPILOT_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "operator autopilot get-config",
    summary: "Shows the autopilot configuration",
    run: async (client) => {
      const now = await client.json<Readonly<Record<string, unknown>>>(PATH);
      for (const name of Object.keys(SETTINGS)) out(`${name} = ${now[name] === "" ? '""' : String(now[name])}`);
    },
  }),
  apiCommand({
    name: "operator autopilot set-config",
    summary: "Updates the autopilot configuration; omitted settings are unchanged",
    flags: Object.fromEntries(Object.values(SETTINGS)),
    run: change,
  }),
  apiCommand({
    name: "operator autopilot state",
    summary: "Shows the autopilot state of all servers",
    flags: { format: FORMAT },
    run: state,
  }),
];

async function change(client: ConsulClient, args: Args): Promise<void> {
  const changes = Object.entries(SETTINGS).flatMap(([name, [flag, { kind }]]) => {
    const given = args.one(flag);
    if (given === undefined) return [];
    return [[name, kind === "boolean" ? args.has(flag) : kind === "number" ? Number(given) : given] as const];
  });
  const now = await client.json<Readonly<Record<string, unknown>>>(PATH);
  const isDone = await client.json<unknown>(PATH, {
    method: "PUT",
    query: { cas: String(now["ModifyIndex"]) },
    body: JSON.stringify({ ...now, ...Object.fromEntries(changes) }),
  });
  if (isDone !== true) throw new CommandFailed("Configuration could not be atomically updated, please try again");
  out("Configuration updated!");
}

interface State {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly OptimisticFailureTolerance: number;
  readonly Leader: string;
  readonly Voters: readonly string[];
  readonly Servers: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

/** Fields of a server, as they are shown. */
const SERVER_FIELDS: readonly (readonly [label: string, field: string])[] = [
  ["Name", "Name"],
  ["Address", "Address"],
  ["Version", "Version"],
  ["Status", "Status"],
  ["Node Type", "NodeType"],
  ["Node Status", "NodeStatus"],
  ["Healthy", "Healthy"],
  ["Last Contact", "LastContact"],
  ["Last Term", "LastTerm"],
  ["Last Index", "LastIndex"],
];

async function state(client: ConsulClient, args: Args): Promise<void> {
  const isJson = wantsJson(args);
  const found = await client.json<State>("operator/autopilot/state");
  if (isJson) return out(JSON.stringify(found, undefined, 4));
  out(
    [
      `Healthy:                      ${found.Healthy}`,
      `Failure Tolerance:            ${found.FailureTolerance}`,
      `Optimistic Failure Tolerance: ${found.OptimisticFailureTolerance}`,
      `Leader:                       ${found.Leader}`,
      "Voters:",
      ...found.Voters.map((id) => `   ${id}`),
      "Servers:",
      ...Object.entries(found.Servers).flatMap(([id, server]) => [
        `   ${id}`,
        ...SERVER_FIELDS.map(([label, field]) => `      ${`${label}:`.padEnd(17)}${String(server[field])}`),
      ]),
    ].join("\n"),
  );
}
