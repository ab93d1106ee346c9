import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { CATALOGUE, type MetricEntry } from "../../src/telemetry/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { call, startAgent, startCluster, startMachine, stopAgents, type TestAgent } from "./agent.ts";

let cluster: Awaited<ReturnType<typeof startCluster>>;

beforeAll(async () => {
  cluster = await startCluster();
});

afterAll(stopAgents);

async function scrape({ url }: TestAgent) {
  const answer = await fetch(`${url}/metrics`);
  expect(answer.headers.get("content-type")).toContain("text/plain");
  return answer.text();
}

/** The value of a series without labels, or with exactly these. */
function valueOf(text, series): number | undefined {
  const line = text.split("\n").find((one) => one.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}

/** Waits until the leader reports three healthy voters and the others report no peers. Returns the leader. */
async function untilOnlyLeaderKnows(nodes) {
  return until(
    "only the leader reports on the peers",
    async () => {
      const all = await Promise.all(nodes.map(scrape));
      const leads = all.map((text) => valueOf(text, "konsul_raft_state") === 1);
      const healthy = all.map((text) => valueOf(text, "konsul_raft_healthy_voters"));
      const peers = all.map((text) => text.includes("konsul_raft_peer_up{"));
      const isRight = leads.every((isLeading, at) => healthy[at] === (isLeading ? 3 : 0) && peers[at] === isLeading);
      return isRight ? leads.indexOf(true) : -1;
    },
    { is: (leader) => leader >= 0 },
  );
}

/**
 * These metrics have no series until there is something to count. These tests have no strangers, certificates, checks
 * or DNS.
 */
const NOT_HERE = [
  "konsul_datacenter_link_up",
  "konsul_acl_logins_total",
  "konsul_backup_errors_total",
  "konsul_backup_problems",
  "konsul_problems",
  "konsul_machine_problems",
  "konsul_service_unhealthy",
  "konsul_service_maintenance",
  "konsul_backup_timelines_total",
  "konsul_peer_rejected_total",
  "konsul_tls_certificate_expiry_seconds",
  "konsul_checks_run_total",
  "konsul_dns_queries_total",
];

describe("/metrics", () => {
  test("has every metric of the catalogue, of its kind, with its labels, and nothing that was stored", async () => {
    const { leader } = cluster;
    for (const { url } of cluster.nodes) {
      await fetch(`${url}/kv/canary-key`, { method: "PUT", body: "canary-value" });
      await fetch(`${url}/kv/canary-key`);
    }
    await fetch(`${leader.url}/cluster/snapshot`, { method: "POST" });
    const text = await scrape(leader);
    for (const { name, kind, labels = [] } of CATALOGUE as readonly MetricEntry[]) {
      expect(text).toContain(`# TYPE ${name} ${kind}\n`);
      if (NOT_HERE.includes(name)) continue;
      const series = new RegExp(`^${name}(?:_count)?(?:\\{([^}]*)\\})? \\S+$`, "m").exec(text);
      const said = [...(series?.[1] ?? "").matchAll(/(\w+)="/g)].map(([, label = ""]) => label).toSorted();
      expect([name, series !== null, said]).toEqual([name, true, [...labels].toSorted()]);
    }
    expect(text).toContain('route="/kv/*"');
    expect(text).not.toContain("canary");
    expect(text.split("\n").filter((line) => line !== "" && !/^#|^konsul_/.test(line))).toEqual([]);
  });

  test("only the present leader reports the figures of a leader", async () => {
    await transferLeadership(cluster.nodes);
  });

  async function transferLeadership(nodes) {
    const before = await untilOnlyLeaderKnows(nodes);
    // A busy machine may refuse or undo a transfer, so the request is repeated.
    const transfer = async () => {
      await fetch(`${nodes[before]?.url}/cluster/transfer`, { method: "POST", body: "{}" });
      return untilOnlyLeaderKnows(nodes);
    };
    await until("another server leads and reports", transfer, { is: (after) => after !== before });
  }

  test("a new leader is a leader change, but the first that a process sees is not", async () => {
    const changes = async (node) => valueOf(await scrape(node), "konsul_raft_leader_changes_total");
    expect(await changes(await startAgent())).toBe(0);
    await cluster.untilApplied();
    await transferLeadership(cluster.nodes);
    for (const node of cluster.nodes) {
      const count = await until("the change is counted", () => changes(node), { is: (seen) => seen > 0 });
      expect(count).toBeLessThan(valueOf(await scrape(node), "konsul_raft_term"));
    }
  });

  test("a write is counted by its operation, its outcome and its time", async () => {
    const node = await startAgent();
    await fetch(`${node.url}/kv/a`, { method: "PUT", body: "v" });
    const text = await scrape(node);
    expect(valueOf(text, 'konsul_raft_proposals_total{outcome="applied"}')).toBeGreaterThan(0);
    expect(valueOf(text, 'konsul_kv_operations_total{operation="put"}')).toBeGreaterThan(0);
    expect(valueOf(text, "konsul_raft_commit_time_seconds_count")).toBeGreaterThan(0);
  });

  test("servers count their machines, and a machine tells how old its copy is", async () => {
    const { peers, nodes } = cluster;
    const machine = await startMachine(peers, { "raft.node_name": "m1" });
    const untilScraped = (agents, is) =>
      until("the metrics have the expected value", () => Promise.all(agents.map(scrape)), { is });
    const sumOf = (texts, series) => texts.reduce((sum, text) => sum + (valueOf(text, series) ?? 0), 0);
    const servers = await untilScraped(nodes, (texts) => sumOf(texts, 'konsul_machines{state="here"}') === 1);
    expect(sumOf(servers, 'konsul_machines{state="critical"}')).toBe(0);
    // Only the leader knows them.
    expect(servers.filter((text) => text.includes("konsul_machines{"))).toHaveLength(1);
    expect(sumOf(servers, "konsul_agent_connections")).toBeGreaterThan(0);
    expect(sumOf(servers, "konsul_agent_stream_bytes_total")).toBeGreaterThan(0);
    // Three servers with their service, the machine, and the health of each.
    const [text] = await untilScraped([machine], ([one]) => valueOf(one, "konsul_copy_rows") === 11);
    expect(valueOf(text, "konsul_copy_age_seconds")).toBeLessThan(1e9);
    expect(valueOf(text, "konsul_server_changes_total")).toBe(0);
    // No test after this one has the cluster.
    await Promise.all(nodes.map(async (node) => node.stop()));
    const [alone] = await untilScraped([machine], ([one]) => valueOf(one, "konsul_server_changes_total") > 0);
    const age = valueOf(alone, "konsul_copy_age_seconds");
    await untilScraped([machine], ([one]) => valueOf(one, "konsul_copy_age_seconds") > age);
  });
});

test("a request that may wait is counted, but is no latency, in any API and at any agent", async () => {
  const { nodes, leader, peers } = await startCluster({ "etcd.port": 1 });
  const machine = await startMachine(peers, { "raft.node_name": "m2", "etcd.port": freePorts(1)[0] });
  for (const agent of [nodes.find((node) => node !== leader), machine]) {
    const index = (await agent.call("PUT /kv/a", "v")).body.modify_index;
    const lease = (await call(agent.etcd, "POST /v3/lease/grant", { TTL: 600 })).body.ID;
    await call(agent.etcd, "POST /v3/lock/lock", { name: btoa(agent.url), lease });
    await agent.call(`GET /kv/a?min_index=${index}`);
    for (const path of ["/kv/a", "/v1/kv/a", "/v1/catalog/nodes"])
      await agent.call(`GET ${path}?index=${index}&wait=10ms`);
    const text = await scrape(agent);
    const timed = (labels) => valueOf(text, `konsul_http_request_duration_seconds_count{${labels}}`);
    for (const request of ["GET /kv/*", "GET /v1/kv/{key}", "GET /v1/catalog/nodes", "POST /v3/lock/lock"]) {
      const labels = request.replace(/(\S+) (\S+)/, 'method="$1",route="$2"');
      expect(valueOf(text, `konsul_http_requests_total{${labels},status="200"}`), request).toBeGreaterThan(0);
      expect(timed(labels), request).toBe(0);
    }
    expect(timed('method="PUT",route="/kv/*"')).toBe(1);
  }
});
