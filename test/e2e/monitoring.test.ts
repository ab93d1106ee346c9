import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { link } from "../api/linked.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { startPrometheus, type PrometheusServer } from "./prometheus-server.ts";
import { startThreeNodes, type ThreeNodes } from "./three-nodes.ts";

const MONITORING = join(import.meta.dir, "..", "..", "monitoring");
const RULES = join(MONITORING, "prometheus", "raft-alerts.yaml");
const JOB = "konsul-test";
const FAILING = "shop-db";
const LEADER_CHANGES = "annotation Leader changes";

interface Dashboard {
  readonly annotations: { readonly list: readonly { readonly name: string; readonly expr: string }[] };
  readonly panels: readonly {
    readonly title: string;
    readonly type: string;
    readonly targets?: readonly { readonly refId: string; readonly expr: string; readonly instant?: boolean }[];
  }[];
}

const dashboard: Dashboard = JSON.parse(readFileSync(join(MONITORING, "grafana", "raft-dashboard.json"), "utf8"));

/** Replaces Grafana's variables by values, as Grafana does. */
function filledIn(query: string): string {
  return query.replaceAll("$job", ".*").replaceAll("$__rate_interval", "15s").replaceAll("$__range", "1h");
}

const QUERIES: readonly (readonly [string, string])[] = [
  ...dashboard.panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ refId, expr }) => [`${title}: ${refId}`, expr] as const),
  ),
  ...dashboard.annotations.list.map(({ name, expr }) => [`annotation ${name}`, expr] as const),
];

/** These show only trouble. Without their condition, they must find series in a healthy cluster too. */
const CONDITIONS: Readonly<Record<string, string>> = {
  "Rejected callers: A": " > 0",
  "Client agents by state: B": " >= 1e9",
  "Continuous backup: problems (1), and errors per minute: A": " > 0",
};

/** Creates a CA and a certificate for each node, and returns each one's flags. */
async function peerTls(names: readonly string[]): Promise<string[][]> {
  const out = temporaryFolder();
  const ca = `${out}/konsul-ca`;
  await konsul(["tls", "ca", "create", `--out=${out}`]);
  for (const name of names)
    await konsul([
      "tls",
      "cert",
      "create",
      `--node=${name}`,
      `--ca=${ca}.pem`,
      `--ca-key=${ca}-key.pem`,
      `--out=${out}`,
    ]);
  return names.map((name) => [
    "--raft-tls-enabled",
    `--raft-tls-ca-file=${ca}.pem`,
    `--raft-tls-cert-file=${out}/${name}.pem`,
    `--raft-tls-key-file=${out}/${name}-key.pem`,
  ]);
}

let prometheus: PrometheusServer | undefined;
afterEach(async () => {
  await prometheus?.stop();
  await cleanUp();
});

/** Makes traffic: writes, reads, snapshots, a backup, a service with a check, and failing requests. */
async function live({ nodes, leader }: ThreeNodes): Promise<void> {
  for (const { url } of nodes) {
    await Promise.all(
      Array.from({ length: 10 }, async (_, at) => fetch(`${url}/kv/k${at}`, { method: "PUT", body: "v" })),
    );
    await fetch(`${url}/kv/none?consistent`);
  }
  await fetch(`${leader.url}/cluster/snapshot`, { method: "POST" });
  await (await fetch(`${leader.url}/snapshot`)).bytes();
  const checks = [{ http: `${leader.url}/health/live`, interval: "1s" }];
  const body = JSON.stringify({ name: "web", address: "127.0.0.1", port: 80, checks });
  await fetch(`${leader.url}/register`, { method: "PUT", body });
  const failing = { Node: "db-1", Address: "127.0.0.1", Service: { Service: FAILING } };
  const Check = { Name: "alive", ServiceID: FAILING, Status: "critical" };
  await fetch(`${leader.url}/v1/catalog/register`, { method: "PUT", body: JSON.stringify({ ...failing, Check }) });
}

async function changeLeader({ leader, followers }: ThreeNodes): Promise<void> {
  await leader.end("SIGKILL");
  for (const { url } of followers) {
    await until("a read succeeds", async () => (await fetch(`${url}/kv/k1?consistent`)).status, { equals: 200 });
  }
}

/** The queries that found nothing in the last minute. */
async function unanswered(scraped: PrometheusServer, queries: typeof QUERIES): Promise<typeof QUERIES> {
  const found = await Promise.all(queries.map(async ([, query]) => scraped.range(filledIn(query), 60)));
  return queries.filter((_, at) =>
    (found[at] ?? []).every(({ values }) => values.every(([, value]) => !Number.isFinite(Number(value)))),
  );
}

describe.if(requires("prometheus"))("a Prometheus that scrapes three linked servers and a client agent", () => {
  test("finds data for every query of the dashboard, and evaluates every alert", async () => {
    const tls = await peerTls(["node-0", "node-1", "node-2", "app"]);
    const backups = temporaryFolder();
    const cluster = await startThreeNodes((at) => [
      ...tls[at],
      "--checks-allow=127.0.0.0/8",
      `--backup-url=file://${backups}`,
      "--backup-encrypt=false",
    ]);
    const joining = ["--join-token=secret", `--join=127.0.0.1:${cluster.peerPorts[0]}`, ...tls[3]];
    const config = join(temporaryFolder(), "client.yaml");
    writeFileSync(config, "client: true");
    const client = await startAgent([
      `--config=${config}`,
      "--node-name=app",
      `--data-dir=${temporaryFolder()}`,
      ...joining,
    ]);
    // A rejected reload is a problem that the servers export.
    writeFileSync(config, "client: maybe");
    client.child.kill("SIGHUP");
    await link(cluster.leader, await startAgent(["--dev", "--datacenter=west"]));
    prometheus = await startPrometheus({ job: JOB, nodes: [...cluster.urls, client.url], ruleFiles: [RULES] });
    const scraped = prometheus;
    expect(QUERIES.length).toBeGreaterThan(25);
    // The leader must live until its metrics are scraped.
    let left: typeof QUERIES = QUERIES.map(([name, query]) => [name, query.replace(CONDITIONS[name] ?? "", "")]);
    await until(
      "the queries have results",
      async () => {
        await live(cluster);
        return (left = await unanswered(scraped, left));
      },
      { is: (queries) => queries.every(([name]) => name === LEADER_CHANGES), everyMs: 250 },
    );
    await changeLeader(cluster);
    await until("the last query has a result", async () => (left = await unanswered(scraped, left)), {
      equals: [],
      everyMs: 250,
    });
    for (const [name, query] of QUERIES) {
      const values = (await scraped.range(filledIn(query), 60)).flatMap((one) => one.values.map(([, value]) => value));
      if (name in CONDITIONS) expect(values, name).not.toContain("0");
      if (/^(?:Leader changes|Elections|Snapshots taken)/.test(name)) expect(values.join(), name).not.toContain(".");
    }
    // Grafana fills its list of jobs by this request.
    expect(await scraped.get(`/api/v1/label/job/values?match[]=konsul_raft_state`)).toEqual([JOB]);
    await expectAlerts(scraped);
    const risen = async (): Promise<unknown> =>
      (await scraped.range('ALERTS{alertname=~"KonsulServiceDown|KonsulMachineProblems", service_name!="web"}', 0)).map(
        ({ metric }) => metric["service_name"] ?? metric["kind"],
      );
    await until("one alert names the problem, and one the service", risen, { equals: ["reload_rejected", FAILING] });
    await Promise.all(cluster.followers.map(async (node) => node.end("SIGKILL")));
    await expectNoData(scraped);
  });
});

test.if(requires("prometheus"))("a new cluster's last backup is -1, which Grafana shows as never", async () => {
  const { url } = await startAgent(["--dev"]);
  const scraped = (prometheus = await startPrometheus({ job: JOB, nodes: [url], ruleFiles: [] }));
  const query = filledIn(new Map(QUERIES).get("Time since the last backup: A") ?? "");
  await until("the panel says never", async () => (await scraped.range(query, 0))[0]?.values[0]?.[1], { equals: "-1" });
});

/** Without servers, each single value must keep its cluster, with the NaN that Grafana shows as a red "no data". */
async function expectNoData(scraped: PrometheusServer): Promise<void> {
  const targets = dashboard.panels.filter(({ type }) => type === "stat").flatMap((panel) => panel.targets ?? []);
  expect(targets.map(({ instant }) => instant)).toEqual([true, true, true, true, true]);
  for (const { expr } of targets) {
    const shown = async (): Promise<unknown> =>
      (await scraped.range(filledIn(expr), 0)).map(({ metric, values }) => [metric["job"], values[0]?.[1]]);
    await until(`${expr} has no data`, shown, { equals: [[JOB, "NaN"]], everyMs: 250 });
  }
}

interface Rules {
  readonly groups: readonly {
    readonly rules: readonly { readonly name: string; readonly health: string; readonly state: string }[];
  }[];
}

/** The alerts must report the killed node and the quorum at risk. All other rules must be valid, too. */
async function expectAlerts(scraped: PrometheusServer): Promise<void> {
  await until(
    "the alerts fire",
    async () => {
      const { groups }: Rules = Object(await scraped.get("/api/v1/rules"));
      const rules = groups.flatMap((group) => group.rules);
      const risen = rules.filter(({ state }) => state !== "inactive").map(({ name }) => name);
      if (["KonsulNodeDown", "KonsulServersMissing", "KonsulQuorumAtRisk"].every((name) => risen.includes(name))) {
        expect(rules.map(({ health }) => health)).toEqual(rules.map(() => "ok"));
        return true;
      }
      return false;
    },
    { everyMs: 500 },
  );
}
