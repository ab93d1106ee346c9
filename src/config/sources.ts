import { ok } from "../base/index.ts";
import { parseConfigFile, type FileValues } from "./config-file.ts";
import { readVariable, unknownVariables, type Environment } from "./environment.ts";
import { openTelemetryVariables } from "./open-telemetry-variables.ts";
import { splitValue, type RawValue } from "./raw-value.ts";
import { flagOf, variableOf, type ConfigError } from "./setting.ts";
import { SETTINGS } from "./settings.ts";

export interface Sources {
  /** Flag name without dashes → values as given; `true` for a flag without value. */
  readonly flags: ReadonlyMap<string, readonly string[]>;
  readonly environment: Environment;
  /** `isGenerated`: no user has seen its text, so errors name no lines. */
  readonly file?: { readonly name: string; readonly text: string; readonly isGenerated?: boolean };
  /** Whether this is `konsul agent --dev`, which has some other defaults. */
  readonly isDev?: boolean;
  /** Only the file is checked. Flags and variables are unknown. */
  readonly isFileOnly?: boolean;
  /** With `bootstrap_expect`, the servers need no join addresses: they are joined later, or discover each other. */
  readonly arePeersDiscovered?: boolean;
  /** Only this section is read, for a command that runs where the others may name files that do not exist. */
  readonly section?: string;
}

const NO_FILE: FileValues = { values: new Map(), invalid: [], errors: [] };

/** The raw values by key. Precedence: flag, environment variable, file, OpenTelemetry's variables. */
export function collectRawValues(sources: Sources): {
  readonly values: ReadonlyMap<string, RawValue>;
  readonly errors: readonly ConfigError[];
  /** Keys whose entry in the file is invalid. */
  readonly invalid: ReadonlySet<string>;
  /** Whether the file could be read. True if there is no file. */
  readonly isFileRead: boolean;
} {
  const { flags, section } = sources;
  const environment = section === undefined ? sources.environment : variablesOf(section, sources.environment);
  const read = sources.file === undefined ? ok(NO_FILE) : parseConfigFile(sources.file, section);
  const file = read.ok ? read.value : NO_FILE;
  const values = new Map<string, RawValue>();
  for (const setting of SETTINGS) {
    const flag = flags.get(flagOf(setting))?.flatMap((text) => splitValue(setting, text));
    const variable = readVariable(environment, variableOf(setting));
    const inFile = file.values.get(setting.key);
    if (flag !== undefined) values.set(setting.key, { texts: flag, source: `--${flagOf(setting)}`, isVerbatim: true });
    else if (variable !== undefined)
      values.set(setting.key, { texts: splitValue(setting, variable), source: variableOf(setting), isVerbatim: true });
    else if (inFile !== undefined) values.set(setting.key, inFile);
  }
  for (const [key, raw] of openTelemetryVariables(environment, values)) values.set(key, raw);
  return {
    values,
    errors: [...(read.ok ? [] : [read.error]), ...file.errors, ...unknownVariables(environment)],
    invalid: new Set(file.invalid.filter((key) => !values.has(key))),
    isFileRead: read.ok,
  };
}

function variablesOf(section: string, environment: Environment): Environment {
  const prefix = variableOf({ key: `${section}.` });
  return Object.fromEntries(Object.entries(environment).filter(([name]) => name.startsWith(prefix)));
}
