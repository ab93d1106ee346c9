import { isObject } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";
import { addDifference, type Migration } from "./run.ts";
import { Unlisted } from "./unlisted.ts";

const CONFIG_KINDS =
  `service-defaults proxy-defaults service-router service-splitter service-resolver service-intentions
  ingress-gateway terminating-gateway api-gateway http-route tcp-route inline-certificate file-system-certificate
  mesh exported-services sameness-group jwt-provider control-plane-request-limit`.split(/\s+/);

/** What Consul stores and the command does not copy, with the route that lists it. */
const KINDS: readonly (readonly [noun: string, path: string])[] = [
  ["session{|s}", "session/list"],
  ["intention{|s}", "connect/intentions"],
  ["cluster peering{|s}", "peerings"],
  ["namespace{|s}", "namespaces"],
  ["admin partition{|s}", "partitions"],
  ...CONFIG_KINDS.map((kind) => [`${kind} config entr{y|ies}`, `config/${kind}`] as const),
];

/** Consul's defaults, as its API writes them. */
const AUTOPILOT_DEFAULTS = {
  CleanupDeadServers: true,
  LastContactThreshold: "200ms",
  MaxTrailingLogs: 250,
  MinQuorum: 0,
  ServerStabilizationTime: "10s",
  RedundancyZoneTag: "",
  DisableUpgradeMigration: false,
  UpgradeVersionTag: "",
};
const DENIED = "--from-token lacks a permission";
const AUTOPILOT = "operator/autopilot/configuration";

/** What Consul says instead of 404 if its version or edition lacks a feature, or has it disabled. Some of these have status 500. */
const ABSENT = /invalid config entry kind|(?:connect|peering) must be enabled/i;

/** Names what stays in Consul, and the kinds that cannot be listed completely. @throws Unreachable, CommandFailed */
export async function nameLeftBehind(migration: Migration): Promise<void> {
  const { from } = migration;
  const [, ...others] = await from.json<readonly string[]>("catalog/datacenters");
  const sentence = "other {datacenter was|datacenters were} not copied (each needs its own Konsul cluster and run)";
  addDifference(migration, others, sentence, Infinity);
  const unlisted = new Unlisted();
  for (const [noun, path] of KINDS) {
    try {
      const { status, headers, value } = await from.request(path, { expected: [403] });
      if (status === 403 || headers.has("x-consul-results-filtered-by-acls")) unlisted.add(noun, DENIED);
      const names = (Array.isArray(value) ? value : []).map(nameOf);
      // Everything that is copied is in the default namespace and partition.
      const isScope = path === "namespaces" || path === "partitions";
      const left = isScope ? names.filter((name) => name !== "default") : names;
      // Nobody has to create sessions again by hand.
      addDifference(migration, left, `${noun} {was|were} not copied`, path === "session/list" ? undefined : Infinity);
    } catch (cause) {
      if (!(cause instanceof CommandFailed)) throw cause;
      if (cause.response?.status !== 404 && !ABSENT.test(cause.response?.body ?? "")) unlisted.add(noun, cause.message);
    }
  }
  await nameAutopilotSettings(migration, unlisted);
  unlisted.report(migration);
}

/** They suit Consul's servers, so the operator decides. Those that Konsul already has are not named. */
async function nameAutopilotSettings(migration: Migration, unlisted: Unlisted): Promise<void> {
  type Settings = Readonly<Record<string, string | number | boolean | undefined>>;
  const theirs = await migration.from.json<Settings>(AUTOPILOT).catch(asFailure);
  if (theirs instanceof CommandFailed) {
    const status = theirs.response?.status;
    if (status !== 404) unlisted.add("autopilot setting{|s}", status === 403 ? DENIED : theirs.message);
    return;
  }
  const changed = Object.entries(AUTOPILOT_DEFAULTS).filter(([name, value]) => (theirs[name] ?? value) !== value);
  if (changed.length === 0) return;
  const own = await migration.to.json<Settings>(AUTOPILOT).catch(asFailure);
  const left = changed.filter(([name]) => own instanceof CommandFailed || own[name] !== theirs[name]);
  addDifference(
    migration,
    left.map(([name]) => `${name}=${theirs[name]}`),
    "autopilot setting{|s} {was|were} not copied (see consul operator autopilot set-config)",
    Infinity,
  );
}

/** Not even a server error ends the run here, as nothing depends on these settings. */
function asFailure(cause: unknown): CommandFailed {
  if (cause instanceof CommandFailed) return cause;
  throw cause;
}

function nameOf(item: unknown): string {
  const { Name, ID, SourceName, DestinationName } = isObject(item) ? item : {};
  if (typeof SourceName === "string") return `${SourceName} => ${String(DestinationName)}`;
  return typeof Name === "string" && Name !== "" ? Name : String(ID);
}
