// The events that the screenshots show, on top of the company data set.
import { createCompany, type Company, type TeamName } from "../../test/company/company.ts";
import { loadCompany, register, send, writeKeys, type Target } from "../../test/company/load.ts";
import type { Nodes } from "./nodes.ts";

/** For scenes that capture whole pages. */
const SMALL = createCompany({ scale: 0.14 });
const POOL_SIZE = "payments/api/prod/db/pool_size";

const REFUSED = "connection refused";
const DOWN = `GET /health: 503 Service Unavailable after 2004 ms
${JSON.stringify({ status: "down", reason: "no free database connection", pool: { size: 40, in_use: 40, waiting: 212 } }, null, 2)}`;
const BUSY = "GET /health: 429, its queue is full";
const FAILURES = [
  { service: "search-indexer", count: Infinity, status: "critical", output: REFUSED },
  { service: "payments-api", count: 1, status: "critical", output: DOWN },
  { service: "shop-image-resizer", count: 1, status: "warning", output: BUSY },
] as const;

/** Loads the whole company, and lets services fail. Returns the secret of the payments team, which is empty without ACLs. */
export async function fill(url: string, token?: string): Promise<string> {
  const company = createCompany();
  const tokens = await loadCompany({ url, token }, company);
  await causeFailures({ url, token }, company, tokens);
  return tokens.payments ?? "";
}

/** Takes locks. Two teams then change a key each, and three services fail, one of them because of its key. */
async function causeFailures(
  admin: Target,
  company: Company,
  tokens: Partial<Record<TeamName, string>>,
): Promise<void> {
  const { url } = admin;
  for (const [name, key] of [
    ["ledger-export", "payments/locks/ledger-export"],
    ["deploy 4821", "shop/locks/migrations"],
    ["shell on host-002", ""],
  ] as const) {
    const { id } = await send(admin, "POST /sessions", { name, ttl: "1h" });
    if (key !== "") await send(admin, `PUT /kv/${key}?acquire=${String(id)}`, { value: name });
  }
  await send({ url, token: tokens.payments }, `PUT /kv/${POOL_SIZE}`, { value: "4" });
  await send({ url, token: tokens.search }, "PUT /kv/search/ranking/staging/flags/feature-3", { value: "on" });
  await Bun.sleep(2000);
  const instances = company.teams.flatMap((team) => team.instances);
  for (const { service, count, ...result } of FAILURES) {
    for (const instance of instances.filter((one) => one.service === service).slice(0, count))
      await register(admin, instance, result);
  }
}

/** Runs the cluster for five minutes, in which the leader is down for 30 s, so that the timelines have something to show. */
export async function fillForReadme({ url, interruptFirst }: Nodes): Promise<void> {
  const company = createCompany();
  // The other keys leave the teams' prefixes, or their import would be listed before each failure.
  const teams = company.teams.map((team, teamAt) => {
    const keys = team.keys.map((one, at) =>
      one.key === POOL_SIZE ? one : Object.assign({}, one, { key: `data/${teamAt}/${at}` }),
    );
    return Object.assign({}, team, { keys });
  });
  await loadCompany({ url }, { ...company, teams });
  await Bun.sleep(120_000);
  await interruptFirst(30_000);
  await Bun.sleep(120_000);
  await causeFailures({ url }, company, {});
  await Bun.sleep(30_000);
}

/** Three client agents: app-01 is killed, app-03 is in maintenance, and unrelated services fail before that. */
export async function fillIncident({ url, startClient }: Nodes): Promise<void> {
  const [dead, healthy, drained] = await Promise.all([
    startClient("app-01"),
    startClient("app-02"),
    startClient("app-03"),
  ]);
  const shown = /^(?:payments\/api|shop\/gateway)\/(?:prod|assets)\/(?!flags)/;
  const keys = SMALL.teams.flatMap((team) => team.keys).filter(({ key }) => shown.test(key));
  await writeKeys({ url }, keys);
  for (const [place, name] of SMALL.teams.flatMap(({ services }) => services).entries()) {
    if (name === "payments-api") continue;
    await registerAt(dead, name, 1);
    if (place % 20 !== 7) await registerAt(healthy, name, 2);
  }
  await registerAt(healthy, "payments-api", 1);
  await registerAt(dead, "shop-webhooks", 1);
  for (const name of ["shop-web", "shop-reports", "payments-invoices"]) await registerAt(drained, name, 3);
  await send({ url }, `PUT /kv/${POOL_SIZE}`, { value: "4" });
  const file = "/kv/payments/api/prod/application.yaml";
  const { value } = await send({ url }, `GET ${file}`);
  await send({ url }, `PUT ${file}`, { value: String(value).replace("timeout: 10s", "timeout: 50ms\n  retries: 0") });
  await Bun.sleep(2000);
  await report(healthy, "payments-api:payments-api-1", "critical", DOWN);
  await report(dead, "shop-webhooks:shop-webhooks-1", "critical", REFUSED);
  await report(healthy, "shop-basket:shop-basket-2", "critical", "GET /health: 500 Internal Server Error");
  await report(drained, "shop-web:shop-web-3", "warning", BUSY);
  await send(drained, "PUT /v1/agent/maintenance?enable=true&reason=kernel%20update");
  await Bun.sleep(2000);
  dead.kill();
  while (!(await (await fetch(`${url}/machines`)).text()).includes('"state":"critical"')) await Bun.sleep(500);
}

async function registerAt(agent: Target, name: string, number: number): Promise<void> {
  await send(agent, "PUT /register", { name, id: `${name}-${number}`, port: 8000 + number });
}

async function report(agent: Target, id: string, status: string, output: string): Promise<void> {
  await send(agent, `PUT /health/check/service:${id}`, { status, output });
}

const RULES = {
  "read-all": ["kv", "service", "health", "session", "cluster"].map((resource) => ({
    resource,
    capabilities: resource === "kv" ? ["read", "list"] : ["read"],
  })),
  deploy: [
    { resource: "kv", prefix: "shop/", capabilities: ["read", "list", "write", "delete"] },
    { resource: "kv", prefix: "shop/tenants/", capabilities: ["deny"] },
    { resource: "service", capabilities: ["read", "register"] },
  ],
};

/** Loads the teams, and adds policies and tokens. Returns the secret of a read-only token. */
export async function fillAccess(url: string, token: string): Promise<string> {
  const admin = { url, token };
  await loadCompany(admin, SMALL);
  for (const [name, rules] of Object.entries(RULES)) await send(admin, `PUT /acl/policies/${name}`, { rules });
  await send(admin, "POST /acl/tokens", { description: "deploy", policies: ["deploy"], ttl: "12h" });
  const { secret } = await send(admin, "POST /acl/tokens", { description: "dashboard", policies: ["read-all"] });
  return String(secret);
}
