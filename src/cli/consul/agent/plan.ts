import type { HclBody } from "../../../base/index.ts";
import {
  findConfigFiles,
  ignoredSettings,
  isServerIn,
  loadSettings,
  parseConfig,
  readHclFile,
  registrationsOf,
  rejectUnenforceable,
  scriptProblem,
  Settings,
  SettingsError,
  warningsOf,
  withLastValues,
  type PeerAddresses,
  type Registration,
  type RegistrationProblem,
} from "../../../config/consul/index.ts";
import type { Config } from "../../../config/index.ts";
import type { Args } from "../args.ts";
import { addFlags } from "./flags.ts";
import { watchesOf, type FileWatch } from "./watch-definitions.ts";

/** An agent's complete configuration, from files and flags. */
export interface Plan {
  readonly settings: Settings;
  readonly config: Config;
  /** Undefined: this server has no peer port. */
  readonly peers: PeerAddresses | undefined;
  readonly registrations: readonly Registration[];
  readonly watches: readonly FileWatch[];
  /** Warnings for the user. */
  readonly warnings: readonly string[];
}

export interface PlanOptions {
  readonly problemOf: RegistrationProblem;
  /** More files and flags may follow, so a missing setting is only a warning. */
  readonly isPart?: boolean;
}

/** Every data directory of a server has the first, and of a client agent the second. Consul's has neither. */
const NO_DATA_DIR =
  "data_dir cannot be empty: set it, or -data-dir. If an earlier release ran here without it, its data is in ./data";

/**
 * Reads files and flags, for startup, reload and `consul validate`. @throws SettingsError with the file, line and
 * setting of a mistake
 */
export function planOf(args: Args, { problemOf, isPart = false }: PlanOptions): Plan {
  const isDev = args.has("dev");
  const { settings, warnings } = readConfiguration(args);
  const registrations = registrationsOf(settings, problemOf);
  const watches = watchesOf(settings);
  const lacks = [scriptProblem(settings, registrations)].filter((one) => one !== undefined);
  const [first] = lacks;
  if (first !== undefined && (!isPart || settings.has("server"))) throw new SettingsError(first);
  const hasJoins = settings.has("retry_join") || settings.has("start_join");
  const isOpen = isPart && !settings.has("server") && !hasJoins;
  if (!isServerIn(settings, isDev) && !hasJoins)
    lacks.push("Without server = true this is a client agent, and without retry_join it waits for consul join");
  const loaded = loadSettings(settings, { isDev, isServer: isServerIn(settings, isDev), isOpen });
  if (!isDev && settings.text("data_dir") === undefined) {
    // `validate` only warns, because the directory is often given as a flag.
    if (!isPart) throw new SettingsError(NO_DATA_DIR);
    lacks.push("data_dir is not set: the agent will need it, or -data-dir");
  }
  const more = warningsOf(settings, loaded.config, registrations);
  return { settings, ...loaded, registrations, watches, warnings: [...warnings, ...lacks, ...more] };
}

export interface Configuration {
  readonly settings: Settings;
  /** Warnings for the user. */
  readonly warnings: readonly string[];
}

/**
 * Reads the files and flags of an agent. @throws SettingsError for an unknown setting, or a security setting that
 * Konsul cannot enforce
 */
export function readConfiguration(args: Args): Configuration {
  const settings = new Settings();
  const { files, skipped } = findConfigFiles(args.all("config-file"), args.one("config-format") !== undefined);
  settings.files.push(...files);
  const replaced: string[] = [];
  const add = (source: string, given: HclBody, isJson: boolean): void => {
    const { body, warnings } = withLastValues(given, source, isJson);
    settings.addFile(source, body);
    replaced.push(...warnings);
  };
  for (const file of files) add(file, readHclFile(file), (args.one("config-format") ?? file).endsWith("json"));
  addFlags(settings, args);
  for (const text of args.all("hcl")) add("-hcl", parseConfig("-hcl", text), text.trimStart().startsWith("{"));
  rejectUnenforceable(settings);
  const ignored = ignoredSettings(settings.names);
  const federating = ignored.filter((name) => /join_wan$|^primary_|^peering|replication/.test(name));
  const warnings = [
    ...replaced,
    skipped.length === 0 ? "" : `Not read, as their names do not end in .hcl or .json: ${skipped.join(", ")}`,
    ignored.length === 0 ? "" : `These settings of Consul have no effect in Konsul: ${ignored.join(", ")}`,
    federating.length === 0
      ? ""
      : `Konsul does not federate, peer or replicate (${federating.join(", ")}): link datacenters with konsul datacenter invite`,
  ];
  return { settings, warnings: warnings.filter((note) => note !== "") };
}
