import { err, ok, type Result } from "../base/index.ts";
import { explainErrors } from "./config-file.ts";
import { buildConfig, type Config, type Implication } from "./config.ts";
import { implicationsOf } from "./implications.ts";
import { splitValue, strayCharactersError } from "./raw-value.ts";
import type { ConfigError, Setting } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import { collectRawValues, type Sources } from "./sources.ts";
import { validateConfig } from "./validate.ts";

/** Characters of an invalid value that its error shows. */
const SHOWN_MAX = 200;

/** Returns the configuration, or all its errors at once. */
export function loadConfig(sources: Sources): Result<Config, readonly ConfigError[]> {
  const { values: rawValues, errors, invalid: missing, isFileRead } = collectRawValues(sources);
  const all = [...errors];
  const invalid = new Set(missing);
  for (const setting of SETTINGS) {
    const value = rawValues.get(setting.key);
    if (value === undefined) continue;
    const read = setting.read(value.texts);
    const problem = strayCharactersError(setting, value) ?? (read.ok ? undefined : read.error);
    if (problem === undefined) continue;
    invalid.add(setting.key);
    // Show the value as JSON, so that invisible characters become visible.
    const text = JSON.stringify(value.texts.join(","));
    const short = text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
    const shown = setting.isSecret === true ? `"(secret)"` : short;
    all.push({ source: value.source, message: `${problem}: current value is ${shown}` });
  }
  let implications: readonly Implication[] = [];
  const valueOf = <T>(setting: Setting<T>): T => {
    const { key, computeDefault, fallback } = setting;
    // The default must not replace an invalid value.
    if (invalid.has(key)) return fallback;
    let texts = implications.some((one) => one.setting === key) ? ["true"] : rawValues.get(key)?.texts;
    if (texts === undefined || (texts.join("") === "" && computeDefault !== undefined)) {
      const computed = computeDefault?.(valueOf);
      if (computed !== undefined) return computed;
      const defaultText = (sources.isDev === true ? setting.defaultInDev : undefined) ?? setting.default;
      texts = defaultText === undefined ? undefined : splitValue(setting, defaultText);
    }
    const read = texts === undefined ? undefined : setting.read(texts);
    return read?.ok === true ? read.value : fallback;
  };
  const written = buildConfig(valueOf, [...rawValues.keys()], []);
  implications = implicationsOf(written);
  // Other defaults depend on the switches that are implied.
  const config = implications.length === 0 ? written : buildConfig(valueOf, written.writtenKeys, implications);
  // If the file failed to parse, a setting that seems missing may be in it, so conflicts are not reported.
  const { isFileOnly = false, isDev = false, arePeersDiscovered = false } = sources;
  const scope = { isFileOnly, isDev, arePeersDiscovered, isSectionOnly: sources.section !== undefined };
  if (isFileRead) all.push(...validateConfig(config, { rawValues, invalid, ...scope }));
  if (all.length === 0) return ok(config);
  return err(sources.file === undefined || sources.file.isGenerated === true ? all : explainErrors(sources.file, all));
}
