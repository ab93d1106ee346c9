import { durationProblem, foldName, isObject, NANOSECONDS_PER_MS, parseNanoseconds } from "../../base/index.ts";
import { badRequest } from "../errors.ts";
import {
  AS_WRITTEN,
  CONFIG_FIELDS,
  HIDDEN_SECRET,
  storedConfig,
  WITHOUT_LOCALITY,
  type AuthMethodType,
  type Casing,
  type ConfigField,
  type MethodConfig,
} from "./config-fields.ts";
import { withoutSlash } from "./discovery.ts";
import { apiServerOf } from "./kubernetes.ts";
import { quoted } from "./refusals.ts";

type Stored = Readonly<Record<string, unknown>>;

/** Consul's Go client always sends these, empty unless they are set. */
const UNSUPPORTED = new Set(
  ["OIDCClientAssertion", "OIDCClientUsePKCE", "OIDCPostLogoutRedirectURIs", "OIDCLogoutURL"].map((name) =>
    foldName(name),
  ),
);

interface Reading {
  readonly type: AuthMethodType;
  readonly casing: Casing;
  /** The configuration that this one replaces. */
  readonly previous: Stored;
  readonly isWithoutLocality?: boolean;
}

/**
 * Checks the names and types of a client's fields, and returns the JSON to store. A secret that is missing or hidden
 * keeps its previous value, unless it would then go to another provider. @throws ApiError
 */
export function readConfig(given: unknown, reading: Reading): string {
  const { type, casing, previous } = reading;
  if (!isObject(given)) throw badRequest(casing === "consul" ? "Config" : "config", "must be an object");
  const stored: Record<string, unknown> = {};
  const written: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(given)) {
    const field = CONFIG_FIELDS.find(({ name }) => foldName(name) === foldName(key));
    if (field?.types.includes(type) !== true) {
      written[key] = value;
      // Clients that share one structure between the types send the others' fields empty.
      if ((field !== undefined || UNSUPPORTED.has(foldName(key))) && isEmpty(value)) continue;
      const names = CONFIG_FIELDS.filter(({ types }) => types.includes(type)).map((one) => nameOf(one, casing));
      throw badRequest(key.slice(0, 64), `is no configuration field of type ${type}; it takes ${names.join(", ")}`);
    }
    if (field.name in stored) throw badRequest(nameOf(field, casing), "is given twice");
    if (value !== null) stored[field.name] = readValue(field, value, casing);
    if (value === null || key !== field.name) written[key] = null;
    if (field.kind === "texts" && isText(value)) written[key] = value;
  }
  if (reading.isWithoutLocality === true) stored[WITHOUT_LOCALITY] = true;
  if (casing === "consul" && !isEmpty(written)) stored[AS_WRITTEN] = written;
  for (const field of CONFIG_FIELDS.filter(({ isSecret }) => isSecret)) {
    const { name } = field;
    if (stored[name] === HIDDEN_SECRET && previous[name] === undefined)
      throw badRequest(nameOf(field, casing), `is the placeholder ${HIDDEN_SECRET}, but no secret is stored`);
    if (stored[name] !== HIDDEN_SECRET && stored[name] !== undefined) continue;
    if (!isEmpty(previous[name] ?? "") && providerOf(stored) !== providerOf(previous))
      throw badRequest(
        nameOf(field, casing),
        'is stored for another provider: give that of the new one, or "" for none',
      );
    stored[name] = previous[name];
  }
  return JSON.stringify(stored);
}

/** The URL to which a configuration sends its secret, however it is spelled. */
function providerOf(stored: Stored): string {
  const config = configOf({ config: JSON.stringify(stored) });
  const url = config.Host === "" ? config.OIDCDiscoveryURL : apiServerOf(config);
  return withoutSlash(URL.parse(url)?.href ?? url);
}

/** The values of a stored configuration, without the white space and byte order marks that files add. */
export function configOf(method: { readonly config: string }): MethodConfig {
  const stored = storedConfig(method);
  const entries = CONFIG_FIELDS.map(({ name, kind }) => [name, valueOf(kind, stored[name])]);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type follows from the same table
  return Object.fromEntries(entries) as MethodConfig;
}

function nameOf({ name, native }: ConfigField, casing: Casing): string {
  return casing === "consul" ? name : native;
}

export function isEmpty(value: unknown): boolean {
  if (typeof value === "object") return value === null || Object.keys(value).length === 0;
  return value === "" || value === 0 || value === false;
}

function readValue(field: ConfigField, value: unknown, casing: Casing): unknown {
  const name = nameOf(field, casing);
  const { kind } = field;
  if (kind === "text" && !isText(value)) throw badRequest(name, "must be a string");
  if (kind === "flag" && typeof value !== "boolean") throw badRequest(name, "must be true or false");
  if (kind === "mapping" && !(isObject(value) && Object.values(value).every(isText)))
    throw badRequest(name, 'must be an object that maps claims to names, such as {"sub": "subject"}');
  if (kind === "texts") {
    if (isText(value)) return value === "" ? [] : [value];
    if (!Array.isArray(value) || !value.every((one) => isText(one) && one.trim() !== ""))
      throw badRequest(name, "must be a list of strings that are not empty");
  }
  // Go's clients send nanoseconds.
  if (kind === "duration" && value !== "" && !(casing === "consul" && Number.isSafeInteger(value))) {
    const text = isText(value) ? value : JSON.stringify(value);
    if (parseNanoseconds(text) === undefined) throw badRequest(name, `${durationProblem(text)}: it is ${quoted(text)}`);
  }
  return value;
}

function valueOf(kind: ConfigField["kind"], value: unknown): unknown {
  if (kind === "text") return isText(value) ? value.trim() : "";
  if (kind === "texts") return Array.isArray(value) ? value.filter(isText).map((one) => one.trim()) : [];
  if (kind === "mapping") return value ?? {};
  if (kind === "flag") return value === true;
  return ((isText(value) ? parseNanoseconds(value) : Number(value ?? 0)) ?? 0) / NANOSECONDS_PER_MS;
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}
