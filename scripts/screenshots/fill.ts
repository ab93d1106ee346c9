import type { Nodes } from "./nodes.ts";

const SERVICES =
  `account-api:6 accounts-projection:3 address-lookup:2 audit-log:3 auth:8 basket:6 billing-worker:4 cache-warmer:1
catalog-api:8 catalog-import:2 checkout:10 consent:3 customer-notification-preferences-projection-rebuilder:1 delivery-slots:4
document-render:3 email-sender:4 event-router:5 gateway:12 geo-lookup:2 gift-cards:2 image-resizer:4 inventory-api:6
ledger-export:2 legacy-settlement-reconciliation-and-reporting-worker-eu-central:2 loyalty:3 mail-relay:2 media-upload:4
order-api:10 parcel-tracking:3 payments-api:6 pdf-export:2 postgres-main:3 price-engine:6 promotions:3 recommendations:4
search-api:6 search-indexer:3 sms-sender:2 tax:2 translations:2 vat-check:1 web:12`
    .split(/\s+/)
    .map((entry) => entry.split(":"))
    .map(([name = "", count]) => ({ name, count: Number(count) }));

const SETTINGS = {
  "db/pool_size": "40",
  "db/timeout": "5s",
  "db/url": "postgres://postgres-main.service:5432/app",
  "http/port": "8080",
  "http/timeout": "10s",
  "log/level": "info",
};

const REFUSED = "tcp 10.0.4.31:9300: connection refused";
const DOWN = `GET http://10.0.4.13:8080/health: 503 Service Unavailable after 2004 ms
${JSON.stringify({ status: "down", reason: "no free database connection", pool: { size: 40, in_use: 40, waiting: 212 } }, null, 2)}`;
const STATUSES = [
  ["search-indexer:search-indexer-1", "critical", REFUSED],
  ["search-indexer:search-indexer-2", "critical", REFUSED],
  ["search-indexer:search-indexer-3", "critical", REFUSED],
  ["payments-api:payments-api-3", "critical", DOWN],
  ["image-resizer:image-resizer-2", "warning", "GET /health: 429, its queue is full"],
] as const;

const GATEWAY = ["account", "address", "basket", "catalog", "checkout", "orders", "payments", "search"].flatMap(
  (name) => [
    `  - path: /${name}/`,
    `    service: ${name}`,
    "    methods: [GET, POST]",
    "    timeout: 5s",
    "    limits:",
    "      per_client: 70",
    "      burst: 175",
    `    owner_tag: "${name}"`,
    "",
  ],
);
const YAML = [
  "# Routes of the public gateway.",
  "version: 3",
  "defaults:",
  "  timeout: 10s",
  "",
  "routes:",
  ...GATEWAY,
].join("\n");

const OPERATIONS_MAX = 128;

/** Fills a cluster with the services and keys of a medium-sized company. */
export async function fill(url: string): Promise<void> {
  let host = 0;
  for (const { name, count } of SERVICES) {
    for (let at = 1; at <= count; at += 1) {
      host += 1;
      const tags = host % 2 === 0 ? ["http", "v3"] : ["grpc"];
      const meta = { zone: "abc"[host % 3], release: "2026.12.3" };
      await send(url, "PUT /register", {
        name,
        id: `${name}-${at}`,
        address: `10.0.4.${host}`,
        port: 8080,
        tags,
        meta,
      });
    }
  }
  const keys = keysOf();
  for (let at = 0; at < keys.length; at += OPERATIONS_MAX) {
    const operations = keys.slice(at, at + OPERATIONS_MAX).map(([key, value]) => ({ op: "set", key, value }));
    await send(url, "POST /kv/txn", { operations });
  }
  await send(url, "PUT /kv/routing/logo.png", { value_base64: "iVBORw0KGgr//gE=" });
  for (const [name, key] of [
    ["ledger-export", "locks/ledger-export/leader"],
    ["deploy 4821", "locks/migrations/orders"],
    ["shell on batch-02", ""],
  ] as const) {
    const session = await send(url, "POST /sessions", { name, ttl: "1h" });
    const id = typeof session === "object" && session !== null && "id" in session ? String(session.id) : "";
    if (key !== "") await send(url, `PUT /kv/${key}?acquire=${id}`, { value: name });
  }
  await send(url, "PUT /kv/config/payments-api/live/db/pool_size", { value: "4" });
  await Bun.sleep(2000);
  for (const [id, status, output] of STATUSES) await send(url, `PUT /health/check/service:${id}`, { status, output });
}

/** Three client agents: app-01 is killed, app-03 is in maintenance, and unrelated services fail before that. */
export async function fillIncident({ url, startClient }: Nodes): Promise<void> {
  const [dead, healthy, drained] = await Promise.all([
    startClient("app-01"),
    startClient("app-02"),
    startClient("app-03"),
  ]);
  const register = async (at: string, name: string, number: number): Promise<unknown> =>
    send(at, "PUT /register", { name, id: `${name}-${number}`, port: 8000 + number });
  const report = async (at: string, id: string, status: string, output: string): Promise<unknown> =>
    send(at, `PUT /health/check/service:${id}`, { status, output });
  for (const [place, { name }] of SERVICES.entries()) {
    if (name === "payments-api") continue;
    await register(dead.url, name, 1);
    if (place % 20 !== 7) await register(healthy.url, name, 2);
  }
  await register(healthy.url, "payments-api", 1);
  await register(dead.url, "webhooks", 1);
  for (const name of ["web", "reports", "invoices"]) await register(drained.url, name, 3);
  const app = "PUT /kv/config/payments-api/app.yaml";
  for (const [request, value] of [
    ["PUT /kv/routing/gateway.yaml", YAML],
    ["PUT /kv/config/payments-api/db/pool_size", "40"],
    [app, "port: 8080\ntimeout: 5s\nretries: 3\nlog: info"],
    ["PUT /kv/config/payments-api/db/pool_size", "4"],
    [app, "port: 8080\ntimeout: 50ms\nretries: 0\nlog: info"],
  ] as const)
    await send(url, request, { value });
  await Bun.sleep(2000);
  await report(healthy.url, "payments-api:payments-api-1", "critical", DOWN);
  await report(dead.url, "webhooks:webhooks-1", "critical", REFUSED);
  await report(healthy.url, "basket:basket-2", "critical", "GET /health: 500 Internal Server Error");
  await report(drained.url, "web:web-3", "warning", "GET /health: 429, its queue is full");
  await send(drained.url, "PUT /v1/agent/maintenance?enable=true&reason=kernel%20update", undefined);
  await Bun.sleep(2000);
  dead.kill();
  while (!(await (await fetch(`${url}/machines`)).text()).includes('"state":"critical"')) await Bun.sleep(500);
}

function keysOf(): readonly (readonly [key: string, value: string])[] {
  const settings = SERVICES.flatMap(({ name }) =>
    ["live", "test"].flatMap((stage) =>
      Object.entries(SETTINGS).map(([setting, value]) => [`config/${name}/${stage}/${setting}`, value] as const),
    ),
  );
  const tenants = Array.from({ length: 576 }, (_, at) => {
    const country = ["at", "be", "ch", "de", "fr", "it"][at % 6] ?? "";
    return [
      `tenants/${country}/${10_000 + at * 37}/limits.json`,
      `{"requests_per_minute": ${60 * (at % 9)}, "seats": ${at}}`,
    ] as const;
  });
  return [
    ...settings,
    ...tenants,
    ["routing/gateway.yaml", YAML],
    ["routing/blocked.txt", ""],
    ["flags/live/<b>new search</b>", "25%"],
  ];
}

const RULES = {
  "read-all": ["kv", "service", "health", "session", "cluster"].map((resource) => ({
    resource,
    capabilities: resource === "kv" ? ["read", "list"] : ["read"],
  })),
  deploy: [
    { resource: "kv", prefix: "config/", capabilities: ["read", "list", "write", "delete"] },
    { resource: "kv", prefix: "tenants/", capabilities: ["deny"] },
    { resource: "service", capabilities: ["read", "register"] },
  ],
};

/** Creates policies and tokens. Returns the secret of a read-only token. */
export async function fillAccess(url: string, token: string): Promise<string> {
  for (const [name, rules] of Object.entries(RULES)) await send(url, `PUT /acl/policies/${name}`, { rules }, token);
  await send(url, "POST /acl/tokens", { description: "deploy", policies: ["deploy"], ttl: "12h" }, token);
  const made = await send(url, "POST /acl/tokens", { description: "dashboard", policies: ["read-all"] }, token);
  await send(url, "PUT /kv/routing/gateway.yaml", { value: YAML }, token);
  return typeof made === "object" && made !== null && "secret" in made ? String(made.secret) : "";
}

export async function send(url: string, request: string, body: unknown, token = ""): Promise<unknown> {
  const [method = "", path = ""] = request.split(" ");
  const response = await fetch(`${url}${path}`, {
    method,
    headers: { "Content-Type": "application/json", "X-Konsul-Token": token },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${request}: ${await response.text()}`);
  return request.includes("/v1/") ? undefined : response.json();
}
