import type { Result } from "../base/index.ts";

/** The type of a value. The help shows it in capitals. */
export type SettingKind =
  | "text"
  | "path"
  | "pem"
  | "integer"
  | "flag"
  | "duration"
  | "size"
  | "ratio"
  | "list"
  | "choice"
  | "k=v";

/** Returns the value of another setting. */
export type ValueOf = <T>(setting: Setting<T>) => T;

/** The definition of a setting, from which its flag, environment variable, help and reference are derived. */
export interface SettingDefinition<T> {
  /** The dotted key in the file. `flag` and `variable` default to names derived from it. */
  readonly key: string;
  readonly help: string;
  /** The default, as a user would write it. */
  readonly default?: string;
  /** The default of `konsul agent --dev`, if it differs. */
  readonly defaultInDev?: string;
  /** A default that depends on other settings or the machine. If it returns undefined, `default` applies. */
  readonly computeDefault?: (of: ValueOf) => T | undefined;
  readonly flag?: string;
  readonly variable?: string;
  /** The range: plain for integers, in ms for durations, in bytes for sizes. */
  readonly min?: number;
  readonly max?: number;
  /** A new value takes effect on SIGHUP. Otherwise it needs a restart. */
  readonly isReloadable?: true;
  /** In a comma-separated list, an item with this prefix takes the rest of the text, with its commas. */
  readonly restPrefix?: string;
  /** Never printed. */
  readonly isSecret?: boolean;
}

export interface Setting<T = unknown> extends SettingDefinition<T> {
  readonly kind: SettingKind;
  readonly choices?: readonly string[];
  /** The value is a list: a repeated flag, a comma-separated variable, or a list in the file. */
  readonly isRepeatable: boolean;
  /** Parses and validates the raw value: one text, or several if `isRepeatable`. The error completes "KEY …". */
  readonly read: (texts: readonly string[]) => Result<T, string>;
  /** The value of an unset or invalid setting. It conflicts with no other setting. */
  readonly fallback: T;
}

export function flagOf(setting: Pick<Setting, "key" | "flag">): string {
  return setting.flag ?? setting.key.replace(/^limits\./, "limit.").replaceAll(/[._]/g, "-");
}

export function variableOf(setting: Pick<Setting, "key" | "variable">): string {
  return setting.variable ?? `KONSUL_${setting.key.replaceAll(".", "_").toUpperCase()}`;
}

/** An error in the configuration. `source` is the flag, environment variable or file entry. */
export interface ConfigError {
  readonly source: string;
  readonly message: string;
}
