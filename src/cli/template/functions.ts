import { BUILTINS } from "./functions/builtins.ts";
import { CATALOG } from "./functions/catalog.ts";
import { CODECS } from "./functions/codecs.ts";
import { ENVIRONMENT } from "./functions/environment.ts";
import { KEYS } from "./functions/keys.ts";
import { LISTS } from "./functions/lists.ts";
import { NUMBERS } from "./functions/numbers.ts";
import { PATTERNS } from "./functions/patterns.ts";
import { statusOf } from "./functions/records.ts";
import { Scratch } from "./functions/scratch.ts";
import { SPRIG } from "./functions/sprig/sprig.ts";
import { STRINGS } from "./functions/strings.ts";
import { nullary, records, type TemplateFunction } from "./signature.ts";

/** The template functions, by their names in consul-template. */
export const FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map(
  [BUILTINS, CATALOG, KEYS, ENVIRONMENT, STRINGS, LISTS, NUMBERS, CODECS, PATTERNS, SPRIG].flatMap((theme) =>
    Object.entries(theme),
  ),
);

const UNSUPPORTED: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [/^(?:secrets?|pki\w+)$/, "needs Vault, which Konsul does not integrate with"],
  [/^nomad/, "needs Nomad, which Konsul does not integrate with"],
  [/^(?:connect|caRoots|caLeaf)$/, "belongs to Connect, which Konsul does not have"],
  [/^(?:partitions|peerings|exportedServices)$/, "needs other clusters, and Konsul has no federation"],
  [
    /^sprig_(?:ago|bcrypt|buildCustomCert|encryptAES|gen[A-Z]|htpasswd|rand|shuffle)/,
    "returns a different result each time, so the file would never be stable",
  ],
  [/^spew_/, "dumps consul-template's internal types: use toJSONPretty"],
  [/^(?:plugin|writeToFile)$/, "has side effects: put them into the template's command"],
];

/** Why a template cannot call a function; undefined: it can. */
export function unsupportedFunctionError(name: string): string | undefined {
  if (FUNCTIONS.has(name) || name === "and" || name === "or") return undefined;
  const reason = UNSUPPORTED.find(([pattern]) => pattern.test(name))?.[1];
  return reason === undefined ? `function ${name} is not defined` : `the function ${name} ${reason}`;
}

/** A method, such as that of `scratch.Set`. */
export function methodOf(value: unknown, name: string): TemplateFunction | undefined {
  if (value instanceof Scratch) return Object.hasOwn(value.methods, name) ? value.methods[name] : undefined;
  if (name === "AggregatedStatus" && Array.isArray(value)) return nullary(() => statusOf(records(value)));
  return undefined;
}
