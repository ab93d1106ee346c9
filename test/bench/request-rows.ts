// The requests of `bun run bench requests`, and the data that they read.

/** One request. In `name` and `body`, {n} is a number below `choices`, {ip} an address for it, and {unique} a new text. */
export interface Step {
  /** `txn` puts a key, and reads the oldest key of its prefix. `puts` is a transaction of `want` puts below a key. */
  readonly kind: "put" | "range" | "txn" | "puts" | "dns" | "dns-tcp" | "GET" | "PUT";
  /** Which agent gets an HTTP request or a DNS query. etcd's calls go to a follower. */
  readonly at?: "leader" | "follower" | "agent";
  /** A key, which is a prefix if it ends with a slash; a path; or a DNS name. */
  readonly name: string;
  readonly choices?: number;
  readonly body?: string;
  /** Of each value that is written or returned. */
  readonly valueBytes?: number;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  /** At the revision before the last put. */
  readonly isPast?: boolean;
  /** The response must have so many keys or marks, or at least so many records. */
  readonly want?: number;
  readonly mark?: string;
  readonly wantCount?: number;
}

export interface Row {
  /** For REQUESTS. */
  readonly id: string;
  readonly title: string;
  readonly clients: number;
  readonly aim: number;
  readonly steps: readonly Step[];
  /** What Konsul gets instead, from a client of its native API. */
  readonly nativeSteps?: readonly Step[];
  /** Consul's agent has its caches on. */
  readonly isCached?: boolean;
}

/** So many of each write, with {n} counting from 0. */
export type Seed = readonly (readonly [count: number, write: Step])[];

const SMALL = 100;
const MEDIUM = 4096;
const LARGE = 100_000;

function row(id: string, title: string, [clients, aim]: readonly [number, number], ...steps: readonly Step[]): Row {
  return { id, title, clients, aim, steps };
}

function put(prefix: string, choices: number, valueBytes: number): Step {
  return { kind: "put", name: `k/${prefix}/{n}`, choices, valueBytes };
}

const SMALL_KEYS = { kind: "range", name: "k/small/", wantCount: 20_000 } as const;
const ONE_KEY = { kind: "range", want: 1, wantCount: 1 } as const;
const PAGE = { limit: 500, want: 500 };
const JOBS = 1500;
const OLDEST_JOB: Step = { ...put("jobs", JOBS, SMALL), kind: "txn", want: 1, wantCount: JOBS };

export const ETCD_SEED: Seed = [
  [20_000, put("small", 0, SMALL)],
  [5000, put("medium", 0, MEDIUM)],
  [200, put("large", 0, LARGE)],
  [JOBS, put("jobs", 0, SMALL)],
];

export const ETCD_ROWS: readonly Row[] = [
  row("get", "Get 100 B", [32, 1], { ...ONE_KEY, name: "k/small/{n}", choices: 20_000, valueBytes: SMALL }),
  row("get-large", "Get 100 KB", [8, 1], { ...ONE_KEY, name: "k/large/{n}", choices: 200, valueBytes: LARGE }),
  row("count", "Count 20,000 keys", [4, 5], { ...SMALL_KEYS, countOnly: true }),
  row("range", "1,000 keys", [2, 2], { ...SMALL_KEYS, limit: 1000, want: 1000, valueBytes: SMALL }),
  row("names", "20,000 names", [2, 2], { ...SMALL_KEYS, keysOnly: true, want: 20_000 }),
  row("page", "Page of 500 values of 4 KB", [2, 1.25], {
    kind: "range",
    name: "k/medium/",
    ...PAGE,
    wantCount: 5000,
    valueBytes: MEDIUM,
  }),
  row("past", "Page at an earlier revision", [1, 1.25], put("small", 20_000, SMALL), {
    ...SMALL_KEYS,
    ...PAGE,
    isPast: true,
    valueBytes: SMALL,
  }),
  row("put", "Put 100 B", [64, 1], put("small", 20_000, SMALL)),
  row("put-medium", "Put 4 KB", [32, 0.9], put("medium", 5000, MEDIUM)),
  row("put-large", "Put 100 KB", [8, 0.75], put("large", 200, LARGE)),
  row("put-heavy", "Put 100 KB, 64 clients", [64, 0.75], put("large", 200, LARGE)),
  row("txn-puts", "Transaction of 100 puts", [8, 1], { ...put("batch", 100, SMALL), kind: "puts", want: 100 }),
  row("txn", "Put and oldest of 1,500 keys", [16, 1], OLDEST_JOB),
  row("txn-burst", "The same, 1,000 clients", [1000, 1], OLDEST_JOB),
];

export const ETCD_NEIGHBOUR_WRITE = put("neighbour", 0, SMALL);

function register(service: string, node: string, address = "{ip}"): Step {
  const body = JSON.stringify({
    Node: node,
    Address: address,
    Service: { Service: service, Port: 80, Tags: ["v1", "http"], Meta: { build: "{unique}" } },
    Check: { CheckID: service, Name: "up", ServiceID: service, Status: "passing" },
  });
  return { kind: "PUT", at: "follower", name: "/v1/catalog/register", body, choices: 1000, mark: "true", want: 1 };
}

function putKey(at: Step["at"], prefix: string, choices: number, valueBytes: number): Step {
  return { kind: "PUT", at, name: `/v1/kv/k/${prefix}/{n}`, choices, valueBytes, mark: "true", want: 1 };
}

function get(name: string, mark: string, want: number, at: Step["at"] = "leader"): Step {
  return { kind: "GET", at, name, choices: 500, mark, want };
}

const CHANGE = register("s-big", "n{n}");
const NODE_CHANGE: Step = { ...CHANGE, body: '{"Node":"n{n}","Address":"{ip}","NodeMeta":{"build":"{unique}"}}' };
const KEY_CHANGE = putKey("leader", "small", 10_000, SMALL);
const BIG = "/v1/health/service/s-big?passing";
const LOOKUP: Step = { kind: "dns", at: "agent", name: "s{n}.service.consul", choices: 500, want: 3 };
const AGENT_GET = get("/v1/kv/k/small/{n}", '"Key"', 1, "agent");
const TEN = "/v1/health/service/s{n}?passing";

/** 500 services of ten instances, and one of 1,000. Each instance has a check. */
export const CONSUL_SEED: Seed = [
  [10_000, KEY_CHANGE],
  [1000, CHANGE],
  [100, putKey("leader", "hundred", 100, SMALL)],
  ...Array.from({ length: 10 }, (_, at) => [500, register("s{n}", `n-${at}`, `127.10.0.${at + 1}`)] as const),
];

const HEALTH = row("health", "Health of 1,000 instances", [1, 3], CHANGE, get(BIG, '"Checks"', 1000));
const KEYS = row("keys", "10,000 keys", [1, 2], KEY_CHANGE, get("/v1/kv/k/small/?recurse", '"Key"', 10_000));
const DNS = row("dns", "Agent: DNS", [16, 1], LOOKUP);

/** A key, as each system's own client reads it by default. Only Konsul's read asks a quorum. */
const DEFAULT_READS = (["leader", "follower", "agent"] as const).flatMap((at) =>
  [1, 64].map((clients) => ({
    ...row(`read-${at}-${clients}`, `Default read at ${at}, ${clients}`, [clients, 1], { ...AGENT_GET, at }),
    nativeSteps: [get("/kv/k/small/{n}", '"key"', 1, at)],
  })),
);

export const CONSUL_ROWS: readonly Row[] = [
  HEALTH,
  row("tag", "The same by tag", [1, 3], CHANGE, get(`${BIG}&tag=v1`, '"Checks"', 1000)),
  row("filter", "The same by filter", [1, 3], CHANGE, get(`${BIG}&filter=Service.Port%3D%3D80`, '"Checks"', 1000)),
  {
    ...HEALTH,
    id: "native-health",
    title: "The same natively",
    nativeSteps: [CHANGE, get("/services/s-big?passing", '"port"', 1000)],
  },
  row("checks", "6,000 checks", [1, 2.5], CHANGE, get("/v1/health/state/any", '"Name":"up"', 6000)),
  row("catalog", "Catalog of 1,000 instances", [1, 2.5], CHANGE, get("/v1/catalog/service/s-big", '"ServiceID"', 1000)),
  row("critical", "Critical checks", [1, 1], CHANGE, get("/v1/health/state/critical", "[]", 1)),
  row("services", "500 service names", [1, 2], CHANGE, get("/v1/catalog/services", '"http"', 501)),
  row("nodes", "1,000 nodes", [1, 1.1], NODE_CHANGE, get("/v1/catalog/nodes", '"127.9.', 1000)),
  KEYS,
  {
    ...KEYS,
    id: "native-keys",
    aim: 1,
    title: "The same natively",
    nativeSteps: [KEY_CHANGE, get("/kv/?prefix=k/small/&limit=10000", '"key"', 10_000)],
  },
  DNS,
  { ...DNS, id: "dns-cached", title: "The same, Consul caching", isCached: true },
  row("dns-tcp", "Agent: DNS over TCP", [16, 1], { ...LOOKUP, kind: "dns-tcp" }),
  ...DEFAULT_READS,
  row("agent-get-1", "Agent: get, 1 client", [1, 1], AGENT_GET),
  row("agent-get-32", "Agent: get, 32 clients", [32, 1], AGENT_GET),
  row("agent-get", "Agent: consistent get", [64, 1], get("/v1/kv/k/small/{n}?consistent", '"Key"', 1, "agent")),
  row("agent-keys", "Agent: 100 keys", [8, 2.5], get("/v1/kv/k/hundred/?recurse", '"Key"', 100, "agent")),
  row("agent-health", "Agent: health of 10", [16, 1], get(TEN, '"Checks"', 10, "agent")),
  {
    ...row("agent-cached", "The same, Consul caching", [16, 1], get(`${TEN}&cached`, '"Checks"', 10, "agent")),
    isCached: true,
  },
  row("agent-put-large", "Agent: put 100 KB", [8, 1], putKey("agent", "large", 200, LARGE)),
];

export const CONSUL_NEIGHBOUR_WRITE = putKey("leader", "neighbour", 0, SMALL);
