// The flags that give a token or a role its identities and templated policies, and how they are shown.
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { text } from "../terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Each flag, its field in the API, and an entry of that from the text before and after the first colon. */
const LISTS: readonly (readonly [string, string, (first: string, rest: string | undefined) => Fields])[] = [
  ["service-identity", "service_identities", (name, rest) => ({ name, datacenters: rest?.split(",") })],
  ["node-identity", "node_identities", (name, datacenter) => ({ name, datacenter })],
  ["templated-policy", "templated_policies", (template, name) => ({ template, name })],
];

/** Only the lists whose flag is given, as an edit keeps the others. */
export function identityFields(args: ParsedArgs): Fields {
  const isCleared = args.has("no-identities");
  const given = LISTS.filter(([flag]) => args.has(flag));
  if (isCleared && given.length > 0) throw new UsageError(`Use either --${given[0]?.[0]} or --no-identities`);
  return Object.fromEntries(
    (isCleared ? LISTS : given).map(([flag, field, entryOf]) => [
      field,
      args.all(flag).map((written) => {
        const colon = written.indexOf(":");
        return colon === -1 ? entryOf(written, undefined) : entryOf(written.slice(0, colon), written.slice(colon + 1));
      }),
    ]),
  );
}

/** The identities and templated policies in short, for a table. */
export function identityTexts(grants: Fields): readonly string[] {
  const entries = (field: string): readonly Fields[] => {
    const list = grants[field];
    return Array.isArray(list) ? list.map(toFields) : [];
  };
  return [
    ...entries("service_identities").map(({ name }) => `service:${text(name)}`),
    ...entries("node_identities").map(({ name }) => `node:${text(name)}`),
    ...entries("templated_policies").map(({ template, name }) => [template, name].filter(Boolean).join(":")),
  ];
}
