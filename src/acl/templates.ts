/** A pattern for names, and its description. */
export type NameRule = readonly [pattern: RegExp, wanted: string];

/** Wider than Consul's rule: a node is named after its host by default, and services may have such names too. */
export const NAME: NameRule = [
  /^[a-z0-9](?:[\w.-]{0,254}[a-z0-9])?$/i,
  "letters and digits, with . - and _ between them",
];

/** No segment is empty or begins with a dot, so the prefix is never that of all keys, nor looks like another one. */
const KEY_PREFIX: NameRule = [
  /^(?=.{1,256}$)[\w@][\w.@:+=-]*(?:\/[\w@][\w.@:+=-]*)*\/?$/,
  "up to 256 letters, digits and . - _ @ : + =, with / between segments",
];

/** A templated policy. */
export interface Template {
  readonly description: string;
  /** What its variable `Name` must be; undefined: it has none. */
  readonly variable: NameRule | undefined;
  /** Its rules in Consul's language. */
  readonly rules: (name: string) => readonly string[];
}

const READ_CATALOG = [rule("service_prefix", "", "read"), rule("node_prefix", "", "read")];
const OF_NOMAD = [
  rule("agent_prefix", "", "read"),
  rule("node_prefix", "", "read"),
  rule("service_prefix", "", "write"),
];

export const TEMPLATES: ReadonlyMap<string, Template> = new Map([
  template("builtin/service", "Registers a service, and reads the catalog", NAME, (name) => [
    rule("service", name, "write"),
    rule("service", `${name}-sidecar-proxy`, "write"),
    ...READ_CATALOG,
  ]),
  template("builtin/node", "Registers a node, and reads all services", NAME, (name) => [
    rule("node", name, "write"),
    rule("service_prefix", "", "read"),
  ]),
  template("builtin/dns", "Reads all that DNS shows", undefined, () => READ_CATALOG),
  template("builtin/api-gateway", "Registers a gateway, and reads the catalog", NAME, (name) => [
    rule("service", name, "write"),
    ...READ_CATALOG,
  ]),
  template("builtin/nomad-client", "What a Nomad client needs", undefined, () => [
    ...OF_NOMAD,
    rule("key_prefix", "", "read"),
  ]),
  template("builtin/nomad-server", "What a Nomad server needs", undefined, () => [...OF_NOMAD, 'acl = "write"']),
  template("konsul/key-prefix", "Reads and writes the keys below NAME/", KEY_PREFIX, (name) => [
    rule("key_prefix", asFolder(name), "write"),
  ]),
  template("konsul/key-prefix-read", "Reads the keys below NAME/", KEY_PREFIX, (name) => [
    rule("key_prefix", asFolder(name), "read"),
  ]),
]);

/** The rules of the built-in policies. */
export const MANAGEMENT_RULES = everything("write");
export const READ_ONLY_RULES = everything("read");

function template(
  name: string,
  description: string,
  variable: Template["variable"],
  rules: Template["rules"],
): readonly [string, Template] {
  return [name, { description, variable, rules }];
}

/** Otherwise the prefix of `web` would cover the keys of `web-admin`. */
function asFolder(name: string): string {
  return name.endsWith("/") ? name : `${name}/`;
}

function rule(resource: string, name: string, level: "read" | "write"): string {
  return `${resource} ${JSON.stringify(name)} { policy = "${level}" }`;
}

function everything(level: "read" | "write" | "deny"): string {
  const named = ["agent", "event", "key", "node", "query", "service", "session"];
  return [
    ...named.map((name) => `${name}_prefix "" {\n  policy = "${level}"\n}`),
    ...["acl", "operator", "keyring", "mesh", "peering"].map((name) => `${name} = "${level}"`),
  ].join("\n");
}
