// The servers' init container and probes. Their scripts run with stand-ins for DNS, the clock and the CLI.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { STARTING, WAITING_FOR_CLUSTER } from "../../src/api/http/index.ts";
import { storePaths, writeMembershipRecord } from "../../src/storage/index.ts";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const WAITING = `not ready: ${WAITING_FOR_CLUSTER.reason}`;
const LOADING = `not ready: ${STARTING.reason}`;
/** Each call is noted in $CALLS. The clock advances by two seconds for each. */
const STAND_INS = {
  sleep: 'echo sleep >> "$CALLS"',
  date: 'echo $(($(wc -l < "$CALLS") * 2))',
  getent: 'echo getent >> "$CALLS"; [ -z "$NO_DNS" ]',
  timeout: 'while [ "$1" != getent ] && [ "$1" != konsul ]; do shift; done; exec "$@"',
  konsul: `echo konsul >> "$CALLS"
    case "$*" in *--live*) said=$LIVE ;; *//k-1.*) said=$SECOND ;; *) said=$FIRST ;; esac
    echo "$said"; [ "$said" = ready ] || [ "$said" = live ]`,
};
const parent = mkdtempSync(join(tmpdir(), "konsul-prepare-"));

beforeAll(() => {
  helm();
  for (const [name, script] of Object.entries(STAND_INS))
    writeFileSync(join(parent, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}, 300_000);
afterAll(() => rmSync(parent, { recursive: true }));

function render(...values: string[]) {
  const flags = ["image.repository=konsul", ...values].flatMap((value) => ["--set", value]);
  const { stdout, stderr } = Bun.spawnSync([helm(), "template", "k", CHART, "--namespace=ns", ...flags]);
  expect(stderr.toString()).toBe("");
  const manifests = parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
  const { spec } = manifests.find(({ kind }) => kind === "StatefulSet").spec.template;
  const forming = manifests.find(({ metadata }) => metadata.name === "k-forming").data;
  return { spec, forming, init: spec.initContainers[0], main: spec.containers[0] };
}

/** The variables of a container, by the kubelet's rules. */
function environmentOf({ env, envFrom }, { maps, pod = "k-2" }) {
  const all: Record<string, string> = {};
  for (const { prefix = "", configMapRef } of envFrom)
    for (const [name, value] of Object.entries(maps[configMapRef.name])) all[prefix + name] = String(value);
  for (const { name, value = pod } of env) all[name] = value.replace("$(KONSUL_RAFT_NODE_ID)", pod);
  return all;
}

function run(command: readonly string[], variables: object) {
  const calls = join(mkdtempSync(join(parent, "run-")), "calls");
  writeFileSync(calls, "");
  const env = { ...variables, CALLS: calls, PATH: `${parent}:${process.env["PATH"]}` };
  const { exitCode, stdout, stderr } = Bun.spawnSync([...command], { env });
  return { exitCode, said: stdout.toString(), warned: stderr.toString(), calls: readFileSync(calls, "utf8") };
}

function prepare({ init, forming }, { pod = "k-2", mine = {}, more = {}, hasData = false } = {}) {
  const data = mkdtempSync(join(parent, "data-"));
  writeFileSync(join(data, "token"), "token");
  if (hasData) mkdirSync(join(data, "konsul", "raft"), { recursive: true });
  const own = { KONSUL_DATA_DIR: join(data, "konsul"), KONSUL_RAFT_JOIN_TOKEN_FILE: join(data, "token") };
  const variables = { ...environmentOf(init, { maps: { "k-forming": forming, mine }, pod }), ...own, ...more };
  const result = run([...init.command, init.args[0].replaceAll("/data", data)], variables);
  expect(result.exitCode).toBe(0);
  return result;
}

test("a new pod says which cluster it will form or join", () => {
  const chart = render();
  for (const [FIRST, SECOND, expected] of [
    ["", "", "they will form a new cluster of 3: k-0.k-peers.ns.svc:7000 k-1."],
    [WAITING, LOADING, "they will form a new cluster of 3"],
    [WAITING, "ready", "will join the running cluster of k-1.k-peers.ns.svc\n"],
    ["not ready: there is no leader", "ready", "will join the running cluster of k-1."],
    ["not ready: there is no leader", WAITING, "will join the cluster of k-0.k-peers.ns.svc, which is not ready"],
  ]) {
    const { said, warned } = prepare(chart, { more: { FIRST, SECOND } });
    expect([said, warned]).toEqual([expect.stringContaining(expected), ""]);
  }
});

test("wrong forming settings only warn", () => {
  const chart = render("settingsConfigMap=mine");
  for (const [given, expected] of [
    [{ pod: "k-3" }, "k-3 is not among the join addresses"],
    [{ more: { KONSUL_RAFT_BOOTSTRAP_EXPECT: "5" } }, "is 5, but the number of join addresses is 3"],
    [{ more: { KONSUL_RAFT_BOOTSTRAP_EXPECT: "" } }, "instead of 1, 3, 5 or 7"],
    [{ more: { KONSUL_RAFT_JOIN_ADDRESSES: "" } }, "the number of join addresses is 0"],
    [{ more: { KONSUL_RAFT_JOIN_ADDRESSES: "a:1,a:1,b:1" } }, "the number of join addresses is 2"],
    [{ mine: { KONSUL_RAFT_BOOTSTRAP: "true" } }, "KONSUL_RAFT_BOOTSTRAP is set"],
  ] as const)
    expect(prepare(chart, given).warned).toContain(expected);
});

test("the waits for DNS and for other servers end, and a pod with data has neither", () => {
  const chart = render("replicas=7");
  const withoutDns = prepare(chart, { more: { NO_DNS: "1" } });
  expect(withoutDns.warned).toContain("k-peers.ns.svc does not resolve");
  expect(withoutDns.calls).toBe("sleep\ngetent\n".repeat(3));
  expect(prepare(chart).calls).toBe(`sleep\ngetent\n${"konsul\n".repeat(5)}`);
  expect(prepare(chart, { hasData: true, more: { NO_DNS: "1" } })).toMatchObject({ calls: "", warned: "" });
});

test.each(["raft", "elsewhere"])("a new pod moves %s aside once for each recorded removal", (name) => {
  const chart = render("init.secret=files");
  const dataDir = mkdtempSync(join(parent, "removed-"));
  writeFileSync(join(parent, "server.yaml"), "ca_key: key");
  chart.init.args[0] = chart.init.args[0].replaceAll("/etc/konsul/init", parent);
  const more = { KONSUL_DATA_DIR: dataDir, ...(name !== "raft" && { KONSUL_RAFT_DATA_DIR: join(dataDir, name) }) };
  /** Writes what a server leaves behind, and returns the files after the next pod's init container. */
  const filesAfter = (log: string, incarnation: string, isRemoved: boolean) => {
    mkdirSync(join(dataDir, name), { recursive: true });
    writeFileSync(join(dataDir, name, log), "");
    const identity = { clusterId: "c", nodeId: "k-2", epoch: { counter: 0 }, incarnation };
    writeMembershipRecord(storePaths({ dataDir }), identity, isRemoved);
    expect(prepare(chart, { more }).warned).toBe("");
    return new Set(readdirSync(dataDir, { recursive: true }).filter((file) => /\.(?:db|json)$/.test(file)));
  };
  const expectFiles = (found, ...logs) => expect(found).toEqual(new Set(["member.json", ...logs]));
  expectFiles(filesAfter("1.db", "a", false), `${name}/1.db`);
  expectFiles(filesAfter("1.db", "a", true), `${name}.removed-a/1.db`);
  // The pod is replaced before the server has recorded its admission.
  expectFiles(filesAfter("2.db", "a", true), `${name}.removed-a/1.db`, `${name}/2.db`);
  expectFiles(filesAfter("2.db", "b", true), `${name}.removed-b/2.db`);
});

test("the chart's settings override the user's ConfigMap, and exactly those are reported, without their values", () => {
  const chart = render("settingsConfigMap=mine", "extraEnvironment.KONSUL_LOG_LEVEL=warn", "etcd.enabled=true");
  const own = environmentOf(chart.main, { maps: { "k-forming": chart.forming, mine: {} } });
  const mine = Object.fromEntries([...Object.keys(own), "KONSUL_SERVICE_TTL"].map((name) => [name, "hidden"]));
  const effective = environmentOf(chart.main, { maps: { "k-forming": chart.forming, mine } });
  expect(effective).toEqual({ ...own, KONSUL_SERVICE_TTL: "hidden" });
  const { warned } = prepare(chart, { mine, hasData: true });
  expect(warned.match(/\w+(?= in the ConfigMap mine has no effect)/g)).toEqual(Object.keys(own).toSorted());
  expect(warned).not.toContain("hidden");
  expect(prepare(chart, { mine: { KONSUL_SERVICE_TTL: "1s" }, hasData: true }).warned).toBe("");
});

test("with the new values, another number of replicas restarts no pod", () => {
  const values = "settingsConfigMap=mine,livenessProbe.requireRaft=true";
  expect(render(values, "replicas=5").spec).toEqual(render(values).spec);
});

test("the temporary directory is on the volume, unless the user mounts one", () => {
  const directoryOf = (...values: string[]) => render(...values).main.env.find(({ name }) => name === "TMPDIR")?.value;
  expect(directoryOf()).toBe("/data/tmp");
  expect(directoryOf("extraVolumeMounts[0].name=own,extraVolumeMounts[0].mountPath=/tmp/")).toBeUndefined();
});

test("only with its value do the probes require Raft, and then they spare a server that waits", () => {
  const pathsOf = ({ main }) => [main.startupProbe.httpGet.path, main.livenessProbe.httpGet.path];
  expect(new Set(pathsOf(render()))).toEqual(new Set(["/health/live"]));
  const value = "livenessProbe.requireRaft=true";
  expect(new Set(pathsOf(render(value)))).toEqual(new Set(["/health/live?raft_or_waiting"]));
  const { main } = render(value, "tls.api.enabled=true,tls.api.secret=api,tls.api.requireClientCertificate=true");
  const passes = (LIVE: string, FIRST: string) => run(main.livenessProbe.exec.command, { LIVE, FIRST }).exitCode === 0;
  expect(["ready", WAITING, LOADING].map((state) => passes("live", state))).toEqual([true, true, false]);
  expect([passes("live", ""), passes("", "")]).toEqual([true, false]);
});
