// Requests for every route of every API, generated from what the routes declare.
import { apisOf } from "../../../src/agent/compose-http.ts";
import type { Prng } from "../../../src/base/index.ts";
import { frame } from "../../../src/api/etcd/body.ts";
import { toJson } from "../../../src/api/etcd/json.ts";
import { METHODS } from "../../../src/api/etcd/methods.ts";
import { encode } from "../../../src/api/etcd/protobuf.ts";
import { STREAMS } from "../../../src/api/etcd/streams.ts";
import { keyBytes } from "../../../src/base/index.ts";
import { CHECK_IDS, INSTANCE_IDS, KEY_NAMES, KEY_PREFIXES, LEASE, NODE_NAMES, SERVICE_NAMES } from "./planted.ts";

export interface Generated {
  readonly path: string;
  readonly body?: string | Uint8Array;
  /** The gRPC method; missing: the request is plain HTTP. */
  readonly grpc?: string;
}

const API_NAMES = { "/": "Konsul", "/v1/": "Consul's API", "/v3/": "etcd's API" };
const ETCD = [...METHODS, ...STREAMS.map((stream) => ({ ...stream, paths: [stream.path] }))];

/** As the agent's route table gets them, hidden routes too. */
export const ROUTES = apisOf({ acl: {}, etcd: { port: 1 }, tls: {}, hasSwagger: true, hasUi: false }).flatMap((api) => {
  const routes = [];
  const add = (method, path, { effect, takesLong, isStream, waits, withOtherDatacenter }, described) =>
    routes.push({
      api: API_NAMES[api.prefix] ?? api.prefix,
      method,
      path,
      mayWrite: method !== "GET" && effect !== "read",
      mayWait: takesLong === true || isStream === true || waits === true,
      staysOpen: waits === true || path.endsWith("/monitor"),
      isForwarded: withOtherDatacenter === "forwarded",
      query: Array.isArray(described?.query) ? described.query : [],
      modes: described?.modes ?? [],
      hasBody: described?.body !== undefined,
    });
  api.addRoutes({ add });
  return routes.map((route) => ({
    ...route,
    etcd: ETCD.find(({ paths }) => paths.includes(route.path.replace("/v3/", ""))),
  }));
});

const base64 = (text) => Buffer.from(text).toString("base64");
const isBound = ({ name }) => name === "after" || name === "from";

export class Generator {
  readonly #random: Prng;
  readonly #home: string;
  readonly #planted: { readonly session: string; readonly indexes: readonly number[] };

  constructor(random: Prng, home: string, planted) {
    [this.#random, this.#home, this.#planted] = [random, home, planted];
  }

  /** Each name once, without optional parameters: these tell whether the token gets anything from the route. */
  plain(route): Generated[] {
    if (route.etcd !== undefined)
      return this.#times(Object.keys(route.etcd.request.fields).length === 0 ? 2 : 12, () => this.#etcd(route));
    const names = /[:{]/.test(route.path)
      ? this.#names(route.path)
      : this.#times(route.hasBody || route.query.length > 0 ? 6 : 1, () => "");
    return names.map((name) => this.#http(route, [], name));
  }

  /** Each parameter alone; `isThorough`: also each pair, and larger sets. */
  combined(route, isThorough: boolean): Generated[] {
    const random = this.#random;
    if (route.etcd !== undefined) return this.#times(isThorough ? 32 : 0, () => this.#etcd(route));
    const { query } = route;
    const pairs = () =>
      query
        .flatMap((one, at) => query.slice(0, at).map((other) => [one, other]))
        // Consul's routes share most of their parameters, so each takes a part of the pairs.
        .filter(() => !route.path.startsWith("/v1/") || random.chance(0.2))
        // A range is only wrong for some of its bounds, so these pairs get many values.
        .flatMap((pair) =>
          this.#times(pair.some(isBound) && pair.every(({ schema }) => schema.type !== "boolean") ? 6 : 1, () => pair),
        );
    const larger = () => query.map(() => query.filter(() => random.chance(4 / query.length)));
    const bodies = this.#times(route.hasBody ? 12 : 0, () => []);
    // A route with modes rejects most of the larger sets, so each mode also gets sets of its own parameters.
    const ofModes = route.modes.flatMap(({ when, requires, query: optional }) =>
      this.#times(4, () => [...when.slice(0, 1), ...requires, ...optional.filter(() => random.chance(0.5))]),
    );
    const more = isThorough ? [...pairs(), ...larger(), ...ofModes, ...bodies] : [];
    const sets = [...query.map((one) => [one]), ...more];
    // A prefix decides whether a request is allowed at all, so each set is also tried with one.
    const prefix = query.find(({ name }) => name === "prefix");
    const scoped = prefix === undefined ? [] : sets.map((set) => [...set, prefix]);
    return [...sets, ...scoped].map((set) => this.#http(route, set));
  }

  #times<T>(count: number, make: () => T): T[] {
    return Array.from({ length: count }, make);
  }

  /** Mostly what the token may have, as a denied request shows little. */
  #mostly(own: string, others: readonly string[]) {
    return this.#random.chance(0.75) ? own : this.#random.pick(others);
  }

  #key = () => this.#mostly(`${this.#home || "web/"}known`, KEY_NAMES);
  #prefix = () => this.#mostly(this.#home, KEY_PREFIXES);
  #service = () => this.#mostly(this.#home === "pub/" ? "pub" : "web", SERVICE_NAMES);
  #index = () => this.#random.pick([this.#planted.indexes[0], ...this.#planted.indexes.slice(-2)]);

  /** The names for a path, the most telling first. A path of an unknown kind gets all. */
  #names(path: string): string[] {
    const kinds = [
      [/kv/, () => [this.#key(), this.#prefix(), ...KEY_NAMES, ...KEY_PREFIXES]],
      [/session.*id/, () => [this.#planted.session]],
      [/node|machines/, () => NODE_NAMES],
      [/check\/.*id/, () => [`service:${this.#service()}:native-4`, "service:db:native-0", ...CHECK_IDS]],
      [/service.*id/, () => ["agent-4", ...INSTANCE_IDS]],
      [/service|checks|deregister|heartbeat/, () => [this.#service(), ...SERVICE_NAMES]],
      [/state/, () => ["any", "passing", "critical"]],
    ];
    return (
      kinds.find(([pattern]) => pattern.test(path))?.[1]() ?? [
        this.#key(),
        this.#service(),
        "m1",
        this.#planted.session,
      ]
    );
  }

  #http(route, chosen, name?: string): Generated {
    const random = this.#random;
    const names = this.#names(route.path);
    const given = route.query.filter((one) => chosen.includes(one) || one.required === true);
    const query = new URLSearchParams(given.map((one) => [one.name, String(this.#value(one))]));
    // No request waits for long.
    if (query.has("index")) query.set("wait", "1ms");
    const path = route.path.replace(/:\w+|\{\w+\}/, name ?? this.#mostly(random.pick(names.slice(0, 2)), names));
    return {
      path: query.size === 0 ? path : `${path}?${query}`,
      ...(route.hasBody ? { body: this.#body(route.path) } : {}),
    };
  }

  /** A parameter that is not named here gets values by its type. */
  #value({ name, schema: { type } }) {
    const random = this.#random;
    const one =
      (...values) =>
      () =>
        random.pick(values);
    const session = () => this.#planted.session;
    const bound = one("a", "a", "db/", "web/", "web/known", "web0");
    const time = () => (random.chance(0.8) ? this.#index() : random.pick(["0", "1s", "1h"]));
    const known = {
      key: this.#key,
      prefix: this.#prefix,
      after: bound,
      from: bound,
      at: time,
      since: time,
      until: time,
      revert: time,
      index: this.#index,
      min_index: this.#index,
      cas: one(0, 1),
      limit: one(1, 3, 1000),
      offset: one(0, 1, 5),
      wait: one("1ms"),
      max_stale: one("1m"),
      max_age: one("1s"),
      ttl: one("1h"),
      flags: one(1),
      last_event_id: () => `${this.#index()}`,
      search: one("secret", "zq"),
      text: one("127.", "invalid", "-"),
      filter: one("zq", "secret", 'Node != ""', ""),
      kind: one("all", "keys", "services", "machines", "access", "cluster"),
      resource: one("kv", "service"),
      permission: one("kv:read", "kv:list", "key:write", "service:read"),
      name: this.#prefix,
      id: one(...INSTANCE_IDS),
      tag: one("tag"),
      separator: one("/", "-"),
      acquire: session,
      release: session,
      dc: one("dc1"),
      ns: one("default"),
      partition: one("default"),
      enable: one("true", "false"),
    };
    if (Object.hasOwn(known, name)) return known[name]();
    if (type === "boolean") return "true";
    return type === "integer"
      ? random.pick([0, 1, this.#index()])
      : random.pick(["", "", "true", this.#key(), this.#service(), this.#index()]);
  }

  #body(path: string): string {
    const random = this.#random;
    const some = (make) => this.#times(random.between(1, 2), make);
    const [Node, ID, CheckID] = [random.pick(NODE_NAMES), random.pick(INSTANCE_IDS), random.pick(CHECK_IDS)];
    const Service = { Service: this.#service(), ID };
    const consulOperation = () => {
      const Verb = random.pick(["get", "get", "set", "cas", "delete-cas"]);
      const keyVerb = random.pick([
        "get",
        "get-or-empty",
        "get-tree",
        "set",
        "cas",
        "lock",
        "check-index",
        "check-session",
        "delete-cas",
      ]);
      const KV = {
        Verb: keyVerb,
        Key: keyVerb === "get-tree" ? this.#prefix() : this.#key(),
        Value: base64("v"),
        Session: this.#planted.session,
      };
      return random.pick([
        { KV },
        { KV },
        { Service: { Verb, Node, Service } },
        { Check: { Verb, Check: { Node, CheckID } } },
        { Node: { Verb: "get", Node: { Node } } },
      ]);
    };
    const bodies = {
      "/kv/txn": () => ({
        operations: some(() => ({
          key: this.#key(),
          ...random.pick([
            { op: "get" },
            { op: "get" },
            { op: "set", value: "v" },
            { op: "delete" },
            { op: "check-index", index: 1 },
          ]),
        })),
      }),
      "/register": () => ({ name: this.#service(), id: ID, port: 1, ...(random.chance(0.5) ? { cas: 1 } : {}) }),
      "/sessions": () => ({ ttl: "1h" }),
      "/health/check/:id": () => ({ status: "passing" }),
      "/v1/txn": () => some(consulOperation),
      "/v1/catalog/register": () => ({
        Node,
        SkipNodeUpdate: true,
        ...random.pick([{ Service }, { Check: { CheckID, Name: "c", ServiceID: ID } }]),
      }),
      "/v1/catalog/copy": () => ({ Node, ServiceID: ID, Service: { Name: this.#service(), ID } }),
      "/v1/catalog/deregister": () => ({ Node, ...random.pick([{ ServiceID: ID }, { CheckID }]) }),
      "/v1/agent/service/register": () => ({ Name: this.#service(), ID }),
      "/v1/agent/check/register": () => ({ Name: "c", ID: CheckID, ServiceID: ID, TTL: "1h" }),
      "/v1/agent/check/update/{id}": () => ({ Status: "passing" }),
      "/v1/session/create": () => random.pick([{}, { Node, Checks: [CheckID] }]),
    };
    return JSON.stringify(bodies[path]?.() ?? {});
  }

  #etcd({ path, etcd: { name, request } }): Generated {
    const message = this.#message(request, 0);
    if (this.#random.chance(0.5)) return { path, grpc: name, body: frame(encode(request, message)) };
    return { path, body: JSON.stringify(toJson(request, message)) };
  }

  /** Any fields of a message, by their declaration. */
  #message({ fields }, depth: number) {
    const random = this.#random;
    const prefix = this.#prefix();
    const end =
      prefix === "" ? "\0" : prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
    const ranges = [
      [this.#key(), ""],
      [prefix || "\0", end],
      [prefix || "\0", end],
      [this.#key(), random.pick([end, "\0", "web1"])],
    ];
    const [key, range_end] = "range_end" in fields ? random.pick(ranges) : ranges[0];
    const texts = { key, range_end, name: prefix.replace(/\/$/, "") };
    const valueOf = (name, kind) => {
      if (kind === "bytes") return Buffer.from(keyBytes(texts[name] ?? "v"));
      if (kind === "number") return /rev/.test(name) ? this.#index() : random.pick([1, 600]);
      if (typeof kind === "string") return { flag: true, long: BigInt(LEASE), text: "text" }[kind];
      return "names" in kind ? random.between(0, kind.names.length - 1) : this.#message(kind.message(), depth + 1);
    };
    const inner = Object.keys(fields).filter(
      (name) => name.startsWith("request_") && (depth < 2 || name !== "request_txn"),
    );
    const chosen = inner.length === 0 ? "" : random.pick(inner);
    const chanceOf = (name) => {
      if (name.startsWith("request_")) return Number(name === chosen);
      if (name in texts || /^(?:ID|create_request|success|leader)$/.test(name)) return 1;
      return /^(?:prev_kv|keys|revision|start_revision|lease)$/.test(name) ? 0.5 : 0.12;
    };
    const given = Object.entries(fields).filter(([name]) => random.chance(chanceOf(name)));
    return Object.fromEntries(
      given.map(([name, { kind, isList }]) => [name, isList ? [valueOf(name, kind)] : valueOf(name, kind)]),
    );
  }
}
