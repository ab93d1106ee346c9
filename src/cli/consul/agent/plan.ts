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

/** All that files and flags say of an agent. */
export interface Plan {
  readonly settings: Settings;
  readonly config: Config;
  /** Undefined: this server has no peer port. */
  readonly peers: PeerAddresses | undefined;
  readonly registrations: readonly Registration[];
  readonly watches: readonly FileWatch[];
  /** What the user should know, in sentences. */
  readonly notes: readonly string[];
}

export interface PlanOptions {
  readonly problemOf: RegistrationProblem;
  /** Other files and flags may be added, so what they can still say is only a note. */
  readonly isPart?: boolean;
}

/**
 * Reads files and flags as the agent does at its start and at a reload, and as `consul validate` does. @throws
 * SettingsError with the file, line and setting of what the agent would refuse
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
