import type { Config } from "../../../config/index.ts";
import type { Words } from "../words.ts";
import {
  clientProblem,
  isServerIn,
  loadSettings,
  notesOf,
  type PeerAddresses,
  type Registration,
  type RegistrationProblem,
  registrationsOf,
  scriptProblem,
  type Settings,
  SettingsError,
} from "../../../config/consul/index.ts";
import { readSettings } from "./read.ts";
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
  readonly notes: readonly string[];
}

export interface PlanOptions {
  readonly problemOf: RegistrationProblem;
  /** More files and flags may follow, so a missing setting is only a warning. */
  readonly isPart?: boolean;
}

/**
 * Reads files and flags, for startup, reload and `consul validate`. @throws SettingsError with the file, line and
 * setting of a mistake
 */
export function planOf(words: Words, { problemOf, isPart = false }: PlanOptions): Plan {
  const isDev = words.has("dev");
  const { settings, notes } = readSettings(words);
  const registrations = registrationsOf(settings, problemOf);
  const watches = watchesOf(settings);
  const client = clientProblem(settings, isDev);
  const lacks = [client, scriptProblem(settings, registrations)].filter((one) => one !== undefined);
  const [first] = lacks;
  if (first !== undefined && (!isPart || settings.has("server"))) throw new SettingsError(first);
  const loaded = loadSettings(settings, { isDev, isServer: isServerIn(settings, isDev) });
  const more = notesOf(settings, loaded.config, registrations);
  return { settings, ...loaded, registrations, watches, notes: [...notes, ...lacks, ...more] };
}
