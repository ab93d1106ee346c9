import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";

const { text, u53, where } = format;

const group = {
  /** The group, such as `autopilot`. */
  name: where(text(64), "A group of settings must have 1 to 64 letters and dashes", (name) => /^[\w-]+$/.test(name)),
  /** JSON. Its content is checked before the command is proposed. */
  text: text(16 * 1024),
};

/** Type bytes 0x40 to 0x4f belong to this domain. */
export const settingsCommands = commandFormat({
  /** Sets a group of settings that all nodes share. */
  "settings-set": [0x40, group],
  /** The same, only if the group was last set at this index; 0: only if it never was. */
  "settings-swap": [0x41, { ...group, index: u53 }],
  /** Raises the state index to at least `to`, and compacts the revisions below it. */
  "settings-advance-index": [0x42, { to: u53 }],
});

export type SettingsCommand = CommandOf<typeof settingsCommands>;

/** `settings-stale`: nothing was changed, as they were last set at another index, or a restore is running. */
export interface SettingsResult {
  readonly kind: "settings-changed" | "settings-stale";
  readonly modifyIndex: LogIndex;
}
