import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { parse, parseAllDocuments } from "yaml";
import { requires } from "../requires.ts";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const MONITORED = "serviceMonitor.enabled=true,serviceMonitor.tokenSecret.name=metrics,prometheusRule.enabled=true";
const AGENTS = "agents.enabled=true,init.secret=files,podMonitor.enabled=true";
const JOB = "konsul-ns-k";

setDefaultTimeout(120_000);
beforeAll(() => void helm(), 300_000);

function render(...values: readonly string[]) {
  const flags = ["image.repository=konsul", ...values].flatMap((value) => ["--set", value]);
  const { stdout, stderr } = Bun.spawnSync([helm(), "template", "k", CHART, "--namespace=ns", ...flags]);
  expect(stderr.toString()).toBe("");
  return parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
}

const find = (manifests, kind: string) => manifests.find((one) => one.kind === kind);

function isSelected({ matchLabels, matchExpressions = [] }, labels): boolean {
  expect(matchExpressions.filter(({ operator }) => operator !== "DoesNotExist")).toEqual([]);
  const hasAll = Object.entries(matchLabels).every(([key, value]) => labels[key] === value);
  return hasAll && matchExpressions.every(({ key }) => !(key in labels));
}

test("every object for the Prometheus operator has the labels that kube-prometheus-stack selects by", () => {
  const all = render(MONITORED, AGENTS, "serviceMonitor.labels.release=a,prometheusRule.labels.release=b");
  const objects = all.filter(({ apiVersion }) => apiVersion.startsWith("monitoring.coreos.com/"));
  const releases = Object.fromEntries(objects.map(({ kind, metadata }) => [kind, metadata.labels.release]));
  expect(releases).toEqual({ ServiceMonitor: "a", PodMonitor: "a", PrometheusRule: "b" });
});

test("servers and client agents are each scraped once, as one job and with the token", () => {
  const all = render(MONITORED, AGENTS, "dns.enabled=true,etcd.enabled=true");
  const [servers, agents] = [find(all, "ServiceMonitor").spec, find(all, "PodMonitor").spec];
  const services = all.filter((one) => one.kind === "Service" && isSelected(servers.selector, one.metadata.labels));
  expect(services.map(({ spec }) => spec.publishNotReadyAddresses)).toEqual([true]);
  const pods = all.filter(({ spec }) => spec?.template && isSelected(agents.selector, spec.template.metadata.labels));
  expect(pods.map(({ kind }) => kind)).toEqual(["DaemonSet"]);
  const shared = {
    relabelings: [{ targetLabel: "job", replacement: JOB }],
    authorization: { credentials: { name: "metrics", key: "token" } },
  };
  expect(servers.endpoints).toMatchObject([{ ...shared, scheme: "https" }]);
  expect(agents.podMetricsEndpoints).toEqual([{ ...shared, port: "http", path: "/metrics", interval: "15s" }]);
  expect(pods[0].spec.template.spec.containers[0].ports.map(({ name }) => name)).toContain("http");
});

test("the token reaches the nodes only with podMonitor.enabled", () => {
  expect(find(render(MONITORED, "agents.enabled=true,init.secret=files"), "PodMonitor")).toBeUndefined();
});

test("client agents with HTTPS are scraped with their own CA, and a client certificate if it is required", () => {
  const endpointOf = (...more: readonly string[]) =>
    find(render(MONITORED, AGENTS, "agents.apiTlsSecret=own", ...more), "PodMonitor").spec.podMetricsEndpoints[0];
  const trust = { ca: { secret: { name: "own", key: "ca.crt" } }, serverName: "127.0.0.1" };
  expect(endpointOf()).toEqual(expect.objectContaining({ scheme: "https", tlsConfig: trust }));
  expect(endpointOf("tls.api.enabled=true,tls.api.secret=api,tls.api.requireClientCertificate=true").tlsConfig).toEqual(
    {
      ...trust,
      cert: { secret: { name: "own", key: "tls.crt" } },
      keySecret: { name: "own", key: "tls.key" },
    },
  );
});

test("the rules are those of the file, except that a release that knows its job expects only that", () => {
  const { groups } = parse(readFileSync(join(CHART, "raft-alerts.yaml"), "utf8"));
  expect(find(render("prometheusRule.enabled=true"), "PrometheusRule").spec.groups).toEqual(groups);
  expect(find(render(MONITORED), "PrometheusRule").spec.groups.slice(1)).toEqual(groups.slice(1));
});

/** Has promtool check which alerts fire at each time, if these servers are scraped with these values. */
function expectFiring(values: string, servers: readonly string[][], firing: Record<string, readonly string[]>): void {
  const series = servers.flatMap(([job, count, samples = ""]) =>
    Array.from({ length: Number(count) }, (_, at) => [
      { series: `konsul_raft_has_leader{job="${job}",instance="${at}"}`, values: `1${samples}` },
      { series: `konsul_raft_voters{job="${job}",instance="${at}"}`, values: `${count}${samples}` },
    ]).flat(),
  );
  const checks = Object.entries(firing).map(([time, alerts]) => ({
    expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}",job="${JOB}"}`, value: 1 })),
  }));
  const tests = [{ interval: "1m", input_series: series, promql_expr_test: checks }];
  const cwd = mkdtempSync(join(tmpdir(), "konsul-rules-"));
  try {
    writeFileSync(join(cwd, "rules.yaml"), JSON.stringify(find(render(MONITORED, values), "PrometheusRule").spec));
    const order = ["konsul-expected", "konsul"];
    const file = { rule_files: ["rules.yaml"], evaluation_interval: "30s", group_eval_order: order, tests };
    writeFileSync(join(cwd, "test.yaml"), JSON.stringify(file));
    const { exitCode, stdout, stderr } = Bun.spawnSync(["promtool", "test", "rules", "test.yaml"], { cwd });
    expect(exitCode === 0 ? "" : `${stdout.toString()}${stderr.toString()}`).toBe("");
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

test.if(requires("promtool"))("a release without servers alerts without any history, after the first scrape", () => {
  const firing = { "1m": [], "20m": ["KonsulNoLeader", "KonsulServersMissing"] };
  expectFiring("replicas=3", [["konsul-other", "3", "x20"]], firing);
});

test.if(requires("promtool"))("a release that was uninstalled fires no alert in the rules of another", () => {
  const servers = [
    [JOB, "3", "x20"],
    ["konsul-other", "3", "x5 stale"],
  ];
  expectFiring("replicas=3", servers, { "20m": [] });
});

test.if(requires("promtool"))("a server is still missing after the cluster has removed it", () => {
  expectFiring("replicas=5", [[JOB, "4", "x20"]], { "20m": ["KonsulServersMissing"] });
});
