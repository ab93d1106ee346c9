import { utf8, type LogIndex } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import type { SettingsCommand, SettingsResult } from "./settings-command.ts";
import type { SettingsRow } from "./settings-row.ts";

/** Applies one command. */
export function applySettings(
  table: StateTable<SettingsRow>,
  index: LogIndex,
  command: Exclude<SettingsCommand, { kind: "settings-advance-index" }>,
): SettingsResult {
  const key = utf8(command.name);
  if (command.kind === "settings-swap") {
    const modifyIndex = table.get(key)?.modifyIndex ?? 0;
    if (modifyIndex !== command.index) return { kind: "settings-stale", modifyIndex };
  }
  table.set(key, { text: command.text, modifyIndex: index });
  return { kind: "settings-changed", modifyIndex: index };
}
