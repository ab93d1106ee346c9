import {
  parsed,
  readHclFile,
  refuseGuards,
  Settings,
  settingsFiles,
  withoutEffect,
} from "../../../config/consul/index.ts";
import type { Words } from "../words.ts";
import { addFlags } from "./flags.ts";

export interface Read {
  readonly settings: Settings;
  /** Warnings for the user. */
  readonly notes: readonly string[];
}

/**
 * Reads the files and flags of an agent. @throws SettingsError for an unknown setting, or a security setting that
 * Konsul cannot enforce
 */
export function readSettings(words: Words): Read {
  const settings = new Settings();
  const { files, skipped } = settingsFiles(words.all("config-file"), words.one("config-format") !== undefined);
  for (const file of files) settings.addFile(file, readHclFile(file));
  addFlags(settings, words);
  for (const text of words.all("hcl")) settings.addFile("-hcl", parsed("-hcl", text));
  refuseGuards(settings);
  const idle = withoutEffect(settings.names);
  const notes = [
    skipped.length === 0 ? "" : `Not read, as their names do not end in .hcl or .json: ${skipped.join(", ")}`,
    idle.length === 0 ? "" : `These settings of Consul have no effect in Konsul: ${idle.join(", ")}`,
  ];
  return { settings, notes: notes.filter((note) => note !== "") };
}
