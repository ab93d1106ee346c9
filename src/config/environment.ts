import { variableOf, type ConfigError } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import { closest, suggestion } from "../base/index.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Variables that the CLI and tests read. They are not agent settings. */
const CLI_VARIABLES = [
  "KONSUL_HTTP_ADDR",
  "KONSUL_TOKEN",
  "KONSUL_CA_CERT",
  "KONSUL_CLIENT_CERT",
  "KONSUL_CLIENT_KEY",
  "KONSUL_BIN",
  "KONSUL_LONG",
  "KONSUL_TESTDATA",
];

const VARIABLES = SETTINGS.map(variableOf);
const KNOWN: ReadonlySet<string> = new Set([...VARIABLES, ...CLI_VARIABLES]);
const SECTIONS = SETTINGS.filter(({ key }) => key.includes(".")).map(({ key }) => key.split(".")[0]?.toUpperCase());
/** Also with the section in the plural, as in KONSUL_ACLS_ENABLED. */
const IN_SECTION = new RegExp(`^KONSUL_(?:${[...new Set(SECTIONS), "LOG"].join("|")})S?_`);

/**
 * The value of a variable. Undefined if it is unset, empty, or a Kubernetes service link for a Service named konsul.
 */
export function readVariable(environment: Environment, name: string): string | undefined {
  const text = environment[name];
  return text === undefined || text === "" || isServiceAddress(text) ? undefined : text;
}

function isServiceAddress(text: string): boolean {
  return /^(?:tcp|udp|sctp):\/\//.test(text);
}

/** Reports unknown variables that have the prefix of a settings section. */
export function unknownVariables(environment: Environment): readonly ConfigError[] {
  return unknown(environment)
    .filter((name) => IN_SECTION.test(name))
    .map((name) => ({ source: name, message: `is not a setting${suggestion(name, VARIABLES)}` }));
}

/** Warns of other variables that look like a misspelt setting, such as KONSUL_PROT. The agent still starts. */
export function misspeltSettingVariables(environment: Environment): readonly ConfigError[] {
  return unknown(environment).flatMap((source) => {
    const meant = IN_SECTION.test(source) ? undefined : closestVariable(source, VARIABLES);
    return meant === undefined ? [] : [{ source, message: `is not a setting (did you mean ${meant}?)` }];
  });
}

/**
 * Warns of variables that look like a misspelt CLI variable, such as KONSUL_HTTP_ADRR. All of `known` share one prefix.
 */
export function misspeltCliVariables(
  environment: Environment,
  known: readonly string[] = CLI_VARIABLES,
): readonly ConfigError[] {
  const prefix = /^[A-Z]+_/.exec(known[0] ?? "")?.[0] ?? "";
  return unknown(environment, prefix).flatMap((source) => {
    const meant = known.includes(source) ? undefined : closestVariable(source, known);
    return meant === undefined ? [] : [{ source, message: `has no effect (did you mean ${meant}?)` }];
  });
}

function closestVariable(name: string, variables: readonly string[]): string | undefined {
  const names = new Map(variables.map((one) => [bare(one), one]));
  return names.get(closest(bare(name), [...names.keys()]) ?? "");
}

function bare(name: string): string {
  return name.replace(/^[A-Z]+_/, "").replaceAll("_", "");
}

/**
 * Unknown variables that begin with KONSUL_, without the ones that Kubernetes sets for a service, such as
 * KONSUL_SERVICE_HOST and KONSUL_PORT_8888_TCP_ADDR.
 */
function unknown(environment: Environment, prefix = "KONSUL_"): readonly string[] {
  const isOfService = /_SERVICE_(?:HOST|PORT)(?:_|$)|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_|$)/;
  return Object.keys(environment).filter(
    (name) =>
      name.startsWith(prefix) &&
      !KNOWN.has(name) &&
      !isOfService.test(name) &&
      readVariable(environment, name) !== undefined,
  );
}
