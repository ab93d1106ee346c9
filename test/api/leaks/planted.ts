// Data with markers, tokens, and a plain statement of which token may see which marker.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { keyBytes } from "../../../src/base/index.ts";
import { call } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

export const LEASE = "7";

/** What a marker is in: the name of a key or service, its present or past content, or a header of an agent's check. */
type Part = "name" | "value" | "past" | "header";
interface Marked {
  readonly of: "key" | "service" | "role";
  readonly name: string;
  readonly part: Part;
}

/** Without digits, which some responses leave out of a text. */
const MARKER = /zqq[a-j]+qz/g;
export const MARKERS = new Map<string, Marked>();

function mark(of: Marked["of"], part: Part, nameWith: (marker: string) => string) {
  const marker = `zqq${String(MARKERS.size).replaceAll(/\d/g, (digit) => "abcdefghij"[digit])}qz`;
  MARKERS.set(marker, { of, part, name: nameWith(marker) });
  return marker;
}

/** A star in the pattern is a marker. Requests name only what has none, so that no marker is an echo. */
function entity(of: Marked["of"], pattern: string) {
  const name = pattern.includes("*")
    ? pattern.replace(
        "*",
        mark(of, "name", (marker) => pattern.replace("*", marker)),
      )
    : pattern;
  const [value, past, header] = (["value", "past", "header"] as const).map((part) => mark(of, part, () => name));
  return { name, value, past, header };
}

// Before, inside and behind web/, so that a range that is off in either direction meets a marker.
const PREFIXES = ["db/", "pub/", "web-", "web/", "web/private/", "web0", "zoo/"];
/** Half a character in the text form of keys. A rule for the key without it must not cover it. */
const HALF = "\uFFFDC3";
const KEYS = PREFIXES.flatMap((prefix) =>
  ["known", `known${HALF}`, "*", "dir/*", "gone-\uFFFDFF*", "locked-\uFFFD00*", "leased-\uFFFDFD*"].map((name) =>
    entity("key", prefix + name),
  ),
);
const SERVICES = ["db", "pub", "web"].flatMap((name) => [name, `${name}-*`]).map((name) => entity("service", name));
/** Consul's API allows a slash, which elsewhere separates a service from its instance. */
const SLASHED = entity("service", "web/*");
const REJECTED = entity("service", "db-rejected-*");

/** In the description of each role, and in the names of its policies. */
const ROLE_CONTENT = mark("role", "value", () => "that a token has");

export const KEY_NAMES = [...PREFIXES.map((prefix) => `${prefix}known`), `web/known${HALF}`];
export const KEY_PREFIXES = ["", "web", ...PREFIXES];
export const SERVICE_NAMES = ["db", "pub", "web"];
export const NODE_NAMES = ["ext", "m1", "s1"];
/** Ids have no marker, also where the name of their service has one. */
export const INSTANCE_IDS = SERVICES.flatMap((_, at) => [`agent-${at}`, `native-${at}`]);
export const CHECK_IDS = SERVICES.map((_, at) => `ttl-${at}`);
/** The address of each service in DNS. */
export const ADDRESSES = new Map(SERVICES.map(({ name }, at) => [`127.77.0.${at + 1}`, name]));

const rule = (resource, kind, pattern, ...capabilities) => ({ resource, [kind]: pattern, capabilities });
const everywhere = (resource, ...capabilities) => rule(resource, "prefix", "", ...capabilities);
const under = (prefix) => (name) => name.startsWith(prefix);
const [all, none] = [() => true, () => false];
const isOpen = (name) => name.startsWith("web/") && !name.startsWith("web/private/");

/**
 * `rules`: of a native policy, or as text of Consul's; or `binding`: the binding rule of its login. `home`: the prefix
 * that its requests name most often.
 */
export const TOKENS = {
  prefix: {
    rules: [
      rule("kv", "prefix", "web/", "read", "list"),
      rule("service", "prefix", "web", "read"),
      rule("health", "prefix", "web", "read"),
      everywhere("session", "read"),
    ],
    home: "web/",
    lists: under("web/"),
    reads: under("web/"),
    sees: under("web"),
  },
  "prefix that writes": {
    rules: [
      rule("kv", "prefix", "web/", "read", "list", "write", "delete"),
      rule("service", "prefix", "web", "read", "register", "deregister"),
      everywhere("session", "read", "write"),
      everywhere("cluster", "read"),
    ],
    home: "web/",
    lists: under("web/"),
    reads: under("web/"),
    sees: under("web"),
  },
  exact: {
    // Its one key lets it hold and inspect leases.
    rules: [rule("kv", "exact", "web/known", "read", "list", "write"), rule("service", "exact", "web", "read")],
    home: "web/",
    lists: none,
    reads: (name) => name === "web/known",
    sees: (name) => name === "web",
  },
  "deny inside a prefix": {
    rules: [
      rule("kv", "prefix", "web/", "read", "list"),
      rule("kv", "prefix", "web/private/", "deny"),
      everywhere("service", "read"),
      rule("service", "glob", "db*", "deny"),
      everywhere("cluster", "read"),
    ],
    home: "web/",
    lists: isOpen,
    reads: isOpen,
    sees: (name) => !name.startsWith("db"),
  },
  "list without read": { rules: [everywhere("kv", "list")], home: "", lists: all, reads: none, sees: none },
  "write without read": {
    rules: [
      everywhere("kv", "write", "delete"),
      everywhere("service", "register", "deregister"),
      everywhere("health", "write"),
      everywhere("session", "write"),
    ],
    home: "web/",
    lists: none,
    reads: none,
    sees: none,
  },
  "Consul's policy": {
    rules: `key_prefix "web/" { policy = "write" } key_prefix "web/private/" { policy = "deny" } key_prefix "zoo/" { policy = "read" }
      service_prefix "web" { policy = "write" } node_prefix "" { policy = "read" } session_prefix "" { policy = "write" }
      agent_prefix "" { policy = "read" } event_prefix "" { policy = "read" } operator = "read"`,
    home: "zoo/",
    lists: none,
    reads: (name) => isOpen(name) || name.startsWith("zoo/"),
    sees: under("web"),
  },
  "all services": {
    rules: [everywhere("service", "read"), everywhere("cluster", "read"), rule("kv", "prefix", "web/", "read")],
    home: "web/",
    lists: none,
    reads: under("web/"),
    sees: all,
  },
  "cluster:read": { rules: [everywhere("cluster", "read")], home: "", lists: none, reads: none, sees: none },
  "Consul's exact rules": {
    rules: `key "" { policy = "read" } key "web/" { policy = "write" } key "web/known" { policy = "read" }
      service "" { policy = "read" } service "web" { policy = "read" } node_prefix "" { policy = "read" }
      agent_prefix "" { policy = "read" } operator = "read"`,
    home: "web/",
    lists: none,
    reads: (name) => name === "web/known",
    sees: (name) => name === "web",
  },
  "templated key prefix": {
    binding: { bind_type: "templated-policy", bind_name: "konsul/key-prefix", bind_variable: "web" },
    home: "web/",
    lists: under("web/"),
    reads: under("web/"),
    sees: none,
  },
  anonymous: {
    rules: [rule("kv", "prefix", "pub/", "read", "list"), rule("service", "prefix", "pub", "read")],
    home: "pub/",
    lists: under("pub/"),
    reads: under("pub/"),
    sees: under("pub"),
  },
};

export function maySee({ lists, reads, sees }, { of, name, part }: Marked): boolean {
  if (part === "header" || of === "role") return false;
  if (of === "service") return sees(name);
  return reads(name) || (part === "name" && lists(name));
}

/** The ways in which a token gets its policy. */
export const WAYS = ["itself", "role", "login with a role", "login with the policy"] as const;

const base64 = (text) => Buffer.from(text).toString("base64");

/** Writes the planted data with the management token, and again whenever a request may have changed them. */
export class Planter {
  session = "";
  /** Indexes at which the keys had their past values. */
  readonly indexes: number[] = [];
  readonly #agents;
  readonly #token: string;
  readonly #checkUrl: string;
  /** By kind of token. */
  readonly #logins = new Map<string, object>();

  constructor(agents: { server; machine }, token: string, checkUrl: string) {
    [this.#agents, this.#token, this.#checkUrl] = [agents, token, checkUrl];
  }

  async ask(request: string, body?: unknown, agent = this.#agents.server) {
    const answer = await this.#try(request, body, agent);
    if (answer.status !== 200) throw new Error(`${request}: ${answer.status} ${answer.text}`);
    return answer.body;
  }

  async #try(request: string, body?: unknown, agent = this.#agents.server) {
    return call(request.includes(" /v3/") ? agent.etcd : agent.url, request, body, {
      authorization: `Bearer ${this.#token}`,
    });
  }

  /** Returns the secret of the token; empty: the anonymous one. */
  async token(kind: string, way: (typeof WAYS)[number]): Promise<string> {
    const { rules, binding } = TOKENS[kind];
    if (binding !== undefined) return this.#firstLogin(kind, binding);
    const role = kind.replaceAll(/\W/g, "-");
    const hasRole = way.endsWith("role");
    const policy = hasRole ? `${role}-${ROLE_CONTENT}` : role;
    const isOfConsul = typeof rules === "string";
    if (isOfConsul) await this.ask("PUT /v1/acl/policy", { Name: policy, Rules: rules });
    else await this.ask(`PUT /acl/policies/${policy}`, { rules });
    if (hasRole) await this.ask(`PUT /acl/roles/${role}`, { policies: [policy], description: ROLE_CONTENT });
    const grants = hasRole ? { roles: [role] } : { policies: [policy] };
    if (kind === "anonymous") {
      await this.ask("PUT /acl/tokens/anonymous", grants);
      return "";
    }
    if (way.startsWith("login"))
      return this.#firstLogin(kind, { bind_type: hasRole ? "role" : "policy", bind_name: role });
    if (!isOfConsul) return (await this.ask("POST /acl/tokens", grants)).secret;
    return (await this.ask("PUT /v1/acl/token", { [hasRole ? "Roles" : "Policies"]: [{ Name: role }] })).SecretID;
  }

  async #firstLogin(kind: string, binding: object): Promise<string> {
    this.#logins.set(kind, (await addLoginMethod(async (request, body) => this.ask(request, body), binding)).login);
    return this.login(kind);
  }

  /** Another secret for a token that has logged out. Undefined: this kind has no login. */
  async login(kind: string) {
    return this.#logins.has(kind) ? (await this.ask("POST /acl/login", this.#logins.get(kind))).secret : undefined;
  }

  /** Plants again what requests have deleted, so that the next ones find it. */
  async repair() {
    const { keys } = await this.ask("GET /kv/?keys&limit=10000");
    const isHeld = (await this.#try(`GET /sessions/${this.session}`)).body.keys?.length > 0;
    const isIntact = ({ name }) => name.includes("gone-") || keys.includes(name);
    const values = markersIn(
      JSON.stringify(await Promise.all(["web", "pub"].map(async (prefix) => this.#try(`GET /kv/${prefix}/known`)))),
    );
    if (!isHeld || !KEYS.every(isIntact) || values.size < 2) await this.keys();
    const renamed = await this.#removeRenamed();
    const checks = (await this.ask("GET /v1/health/state/any")).map(({ CheckID }) => CheckID);
    const count = (id) => checks.filter((one) => one === id).length;
    const isGone = (at) => count(`ttl-${at}`) < 2 || count(`catalog-${at}`) < 1 || count(`service:native-${at}`) < 1;
    await Promise.all(
      SERVICES.map(async (one, at) => (renamed.has(one) || isGone(at)) && this.#service(one, at, false)),
    );
  }

  /**
   * A token that may write two services can move an instance from one to the other, with the markers of its checks.
   * Returns the services that have lost an instance.
   */
  async #removeRenamed() {
    const renamed = new Set();
    for (const { Node, ServiceID, ServiceName } of await this.ask("GET /v1/health/state/any")) {
      const planted = SERVICES.find((_, at) => ServiceID === `agent-${at}`);
      if (planted === undefined || planted.name === ServiceName) continue;
      await this.ask("PUT /v1/catalog/deregister", { Node, ServiceID });
      renamed.add(planted);
    }
    return renamed;
  }

  /** Leaves maintenance, deregistrations, unlocks and a lease's deletions in the history. `repair` plants the data again. */
  async remove() {
    for (const [at, { name, value }] of SERVICES.entries()) {
      await this.ask("PUT /v1/catalog/deregister", { Node: "ext", ServiceID: `catalog-${at}` });
      await this.ask(`DELETE /deregister/${name}?id=native-${at}`);
      for (const agent of Object.values(this.#agents)) {
        await this.ask(`PUT /v1/agent/service/maintenance/agent-${at}?enable=true&reason=${value}`, undefined, agent);
        await this.ask(`PUT /v1/agent/service/deregister/agent-${at}`, undefined, agent);
      }
    }
    await this.ask(`DELETE /sessions/${this.session}`);
    await this.ask("POST /v3/lease/revoke", { ID: LEASE });
  }

  async keys() {
    const set = (key, marker) => ({ op: "set", key, value: `secret ${marker}` });
    const { modify_index } = await this.ask("POST /kv/txn", {
      operations: KEYS.map(({ name, past }) => set(name, past)),
    });
    this.indexes.push(modify_index);
    const operations = KEYS.map(({ name, value }) =>
      name.includes("gone-") ? { op: "delete", key: name } : set(name, value),
    );
    await this.ask("POST /kv/txn", { operations });
    if ((await this.#try(`GET /sessions/${this.session || "none"}`)).status !== 200)
      this.session = (await this.ask("POST /sessions", { ttl: "1h", lock_delay: "0s" })).id;
    const named = (word) => KEYS.filter(({ name }) => name.includes(word));
    await this.ask(
      "PUT /v1/txn",
      named("locked-").map(({ name, value }) => ({
        KV: { Verb: "lock", Key: name, Value: base64(value), Session: this.session },
      })),
    );
    await this.#try("POST /v3/lease/grant", { ID: LEASE, TTL: 3600 });
    const success = named("leased-").map(({ name, value }) => ({
      request_put: { key: keyBytes(name).toBase64(), value: base64(value), lease: LEASE },
    }));
    await this.ask("POST /v3/kv/txn", { success });
  }

  /** A service in a file of the client agent, which has no token to register it: operators are told so. */
  static declare(directory: string) {
    writeFileSync(join(directory, "rejected.json"), JSON.stringify({ service: { name: REJECTED.name, port: 80 } }));
  }

  async services() {
    await this.ask("PUT /v1/catalog/register", {
      Node: "ext",
      Address: "127.77.1.1",
      Service: { Service: SLASHED.name, ID: "slashed" },
    });
    // A release and an outage for the history.
    for (const isPast of [true, false])
      await Promise.all(SERVICES.map(async (one, at) => this.#service(one, at, isPast)));
  }

  async #service({ name, value, past, header }, at: number, isPast: boolean) {
    const marker = isPast ? past : value;
    const [Meta, Tags, Address] = [{ version: marker }, ["tag", marker], `127.77.0.${at + 1}`];
    const Status = isPast || at % 2 === 0 ? "passing" : "critical";
    await this.ask("PUT /v1/catalog/register", {
      Node: "ext",
      Address: "127.77.1.1",
      Service: { Service: name, ID: `catalog-${at}`, Address, Meta, Tags },
      // As in Consul, the definition of a catalog check belongs to what the readers of its service see.
      Check: {
        CheckID: `catalog-${at}`,
        Name: "c",
        ServiceID: `catalog-${at}`,
        Output: marker,
        Status,
        Definition: { Header: { A: [marker] } },
      },
    });
    await this.ask("PUT /register", { name, id: `native-${at}`, address: "ext", port: 80, meta: Meta, tags: Tags });
    const Checks = [
      { CheckID: `ttl-${at}`, TTL: "1h", Notes: marker, Status },
      {
        CheckID: `http-${at}`,
        HTTP: `${this.#checkUrl}/${marker}`,
        Interval: "1h",
        Status: "passing",
        Header: { A: [header] },
        Body: header,
      },
    ];
    for (const agent of Object.values(this.#agents))
      await this.ask(
        "PUT /v1/agent/service/register",
        { Name: name, ID: `agent-${at}`, Address: `${marker}.invalid`, Port: 80, Meta, Tags, Checks },
        agent,
      );
  }
}

/** The base64 characters that only depend on a marker's first three bytes, for each of the three alignments. */
const ENCODED = new RegExp([0, 1, 2].map((at) => base64(`${" ".repeat(at)}zqq`).slice(at && at + 1, at + 4)).join("|"));

/** The markers in a response, also those in base64. */
export function markersIn(text: string): ReadonlySet<string> {
  const runs = ENCODED.test(text) ? (text.match(/[\w+/-]{6,}/g) ?? []).filter((run) => ENCODED.test(run)) : [];
  const decoded = runs.map((run) => Buffer.from(run, "base64").toString("latin1"));
  const found = [text, ...decoded].join(" ").match(MARKER) ?? [];
  return new Set(found.filter((marker) => MARKERS.has(marker)));
}
