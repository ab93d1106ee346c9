// What the chart's pods have in common. scripts/test-kubernetes runs them.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parse, parseAllDocuments } from "yaml";
import { RELEASES } from "../e2e/released-build.ts";
import { requires } from "../requires.ts";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const ALL_PODS = ["init.secret=files,agents.enabled=true,backup.enabled=true,backup.claim=c,backup.tokenSecret.name=t"];
const DIRECTORY = "agents.dataDirectory=/var/lib/konsul-agent";
const NO_IDS = ["runAsUser", "runAsGroup", "fsGroup"].map((id) => `podSecurityContext.${id}=null`);
/** As `helm upgrade --reuse-values` may give them. */
const OF_OLD_CHART = [
  "podSecurityContext",
  "securityContext",
  "jobs",
  "safetyChecks",
  "podMonitor",
  "livenessProbe",
  "settingsConfigMap",
  "readinessDelaySeconds",
  "agents.dataDirectory",
].map((name) => `${name}=null`);
const parent = mkdtempSync(join(tmpdir(), "konsul-parent-"));

beforeAll(() => void helm(), 300_000);
afterAll(() => rmSync(parent, { recursive: true }));

function render(values: readonly string[], chart = CHART, prefix = "") {
  const flags = ["image.repository=konsul", ...values].flatMap((value) => ["--set", prefix + value]);
  const { stdout, stderr } = Bun.spawnSync([helm(), "template", "k", chart, "--namespace=ns", ...flags]);
  expect(stderr.toString()).toBe("");
  return parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
}

/** The pod of each kind of workload. */
function podsIn(manifests) {
  const pods = manifests.map((one) => [
    one.metadata.annotations?.["helm.sh/hook"] === "test" ? "test" : one.kind,
    (one.spec?.jobTemplate ?? one).spec?.template,
  ]);
  return Object.fromEntries(pods.filter(([, pod]) => pod !== undefined));
}

const podsOf = (...values: string[]) => podsIn(render([...ALL_PODS, ...values]));
const containersOf = ({ spec }) => [...(spec.initContainers ?? []), ...spec.containers];

test("the templates have the defaults of values.yaml, for an upgrade that reuses earlier values", () => {
  expect(render([...ALL_PODS, ...OF_OLD_CHART])).toEqual(render(ALL_PODS));
});

/** What the Pod Security level restricted forbids, by the kind of workload. */
function privilegesIn(manifests) {
  const harmless = new Set([
    "name",
    "configMap",
    "secret",
    "emptyDir",
    "projected",
    "downwardAPI",
    "persistentVolumeClaim",
  ]);
  return Object.entries(podsIn(manifests)).flatMap(([kind, { spec }]) => {
    const ofContainers = containersOf({ spec }).flatMap(({ securityContext, ports = [] }) => {
      const context = { ...spec.securityContext, ...securityContext };
      return [
        (context.runAsNonRoot !== true || context.runAsUser === 0) && "root",
        context.privileged && "privileged",
        context.allowPrivilegeEscalation !== false && "escalation",
        context.seccompProfile?.type !== "RuntimeDefault" && "no seccomp",
        !context.capabilities?.drop?.includes("ALL") && "default capabilities",
      ].concat(
        context.capabilities?.add,
        ports.map(({ hostPort }) => hostPort),
      );
    });
    const volumes = (spec.volumes ?? []).flatMap(Object.keys).filter((type) => !harmless.has(type));
    const ofHost = ["hostNetwork", "hostPID", "hostIPC"].filter((name) => spec[name]);
    return [...ofContainers, ...volumes, ...ofHost].filter(Boolean).map((privilege) => `${kind}: ${privilege}`);
  });
}

const hasHistory = Bun.spawnSync(["git", "cat-file", "-e", RELEASES[0].commit], { cwd: CHART }).success;

test.if(requires(["a clone with the history of the releases", hasHistory])).each([...RELEASES])(
  "with the values of $version, no pod gains a privilege",
  ({ commit }) => {
    const folder = mkdtempSync(join(parent, "release-"));
    const archive = Bun.spawnSync(["git", "archive", `${commit}:deploy/helm`], {
      cwd: join(import.meta.dir, "..", ".."),
    });
    Bun.spawnSync(["tar", "-x", "-C", folder], { stdin: archive.stdout });
    const [old, reusing] = [join(folder, "konsul"), join(folder, "reusing")];
    // With --reuse-values, the old chart's defaults replace those of the new chart.
    cpSync(CHART, reusing, { recursive: true });
    cpSync(join(old, "values.yaml"), join(reusing, "values.yaml"));
    const defaults = parse(readFileSync(join(old, "values.yaml"), "utf8"));
    const values = [
      "agents.enabled=true,agents.joinTokenSecret.name=j",
      "backup.enabled=true,backup.claim=c,backup.tokenSecret.name=t",
      "scaleDown.enabled=true,scaleDown.tokenSecret.name=t",
    ].filter((value) => value.split(".")[0] in defaults);
    const before = new Set(privilegesIn(render(values, old)));
    for (const chart of [CHART, reusing])
      expect(privilegesIn(render(values, chart)).filter((privilege) => !before.has(privilege))).toEqual([]);
    rmSync(folder, { recursive: true });
  },
);

test("every container can have all that a quota requires", () => {
  const pods = podsOf(
    DIRECTORY,
    "resources.limits.cpu=2",
    "agents.resources.limits.cpu=1",
    "agents.resources.limits.memory=1Gi",
  );
  expect(Object.keys(pods).toSorted()).toEqual(["CronJob", "DaemonSet", "Job", "StatefulSet", "test"]);
  const both = { cpu: expect.anything(), memory: expect.anything() };
  for (const container of Object.values(pods).flatMap(containersOf))
    expect(container).toMatchObject({ resources: { requests: both, limits: both } });
});

test("without fixed IDs and the agents' directory, every pod has the security context of the level restricted", () => {
  for (const pod of Object.values(podsOf(...NO_IDS))) {
    expect(pod.spec.securityContext).toEqual({ runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } });
    expect(JSON.stringify(pod)).not.toContain("hostPath");
    for (const { securityContext } of containersOf(pod))
      expect(securityContext).toEqual({
        allowPrivilegeEscalation: false,
        readOnlyRootFilesystem: true,
        capabilities: { drop: ["ALL"] },
      });
  }
});

test("a client agent's directory is its release's own, and belongs to the agent's user", () => {
  const { spec } = podsOf(DIRECTORY, "podSecurityContext.runAsUser=1000670000").DaemonSet;
  expect(spec.volumes[0].hostPath.path).toBe("/var/lib/konsul-agent/ns/k");
  expect(spec.initContainers[0].args[0]).toContain("chown -R 1000670000 /data");
  expect(spec.containers[0].env).toContainEqual({ name: "KONSUL_DATA_DIR", value: "/data" });
});

test("a hook runs on the servers' nodes", () => {
  const pods = podsOf("nodeSelector.disk=ssd", "tolerations[0].operator=Exists");
  for (const { spec } of [pods.Job, pods.test])
    expect(spec).toMatchObject({ nodeSelector: { disk: "ssd" }, tolerations: [{ operator: "Exists" }] });
});

const immutableOf = (...values: string[]) => render(values).filter(({ kind }) => kind === "Job" || kind === "Pod");

test("a repeated apply changes no immutable pod template", () => {
  const before = immutableOf();
  expect(immutableOf()).toEqual(before);
  for (const value of ["replicas=5", "image.tag=next", "nodeSelector.disk=ssd", "jobs.podLabels.a=b"]) {
    const names = [...before, ...immutableOf(value)].map(({ metadata }) => metadata.name);
    expect(new Set(names).size).toBe(4);
  }
});

test("another number of replicas restarts no pod", () => {
  const [one, five] = [podsOf("replicas=1"), podsOf("replicas=5")];
  expect([five.StatefulSet, five.DaemonSet]).toEqual([one.StatefulSet, one.DaemonSet]);
});

test("a server's settings are in its pod template, once each, and stay text", () => {
  const values = ["KONSUL_LOG_FORMAT=text", "KONSUL_RAFT_NODE_ID=same", "https_proxy=http://a:$(b)@proxy"];
  const manifests = render(values.map((value) => `extraEnvironment.${value}`));
  const { env, envFrom } = podsIn(manifests).StatefulSet.spec.containers[0];
  const named = (wanted: string) => env.filter(({ name }) => name === wanted).map(({ value }) => value);
  expect(["KONSUL_LOG_FORMAT", "KONSUL_RAFT_NODE_ID", "https_proxy"].map(named)).toEqual([
    ["text"],
    [undefined],
    ["http://a:$$(b)@proxy"],
  ]);
  const shared = (all) =>
    envFrom.map(({ configMapRef }) => all.find(({ data, metadata }) => data && metadata.name === configMapRef.name));
  expect(shared(manifests)).toEqual(shared(render([])));
});

test("agents.extraEnvironment replaces any variable of a client agent in its place", () => {
  const values = "tls.api.enabled=true,tls.api.secret=a,tls.api.requireClientCertificate=true,agents.apiTlsSecret=b";
  const envOf = (...more: string[]) => podsOf(values, ...more).DaemonSet.spec.containers[0].env;
  const replaced = [...envOf(), { name: "ADDED" }].map(({ name }) => ({ name, value: "x$(HOST_IP)" }));
  expect(envOf(...replaced.map(({ name, value }) => `agents.extraEnvironment.${name}=${value}`))).toEqual(replaced);
});

test("no number of replicas lets autopilot remove a server, unless extraEnvironment does", () => {
  const sizes = JSON.parse(readFileSync(join(CHART, "values.schema.json"), "utf8")).properties.replicas.enum;
  const minimumOf = (value: string) =>
    podsIn(render([value])).StatefulSet.spec.containers[0].env.find(({ name }) => name.endsWith("_MIN_QUORUM"))?.value;
  const values = ["replicas=1", "init.secret=files", "extraEnvironment.KONSUL_AUTOPILOT_MIN_QUORUM=03"];
  expect(values.map(minimumOf)).toEqual([String(Math.max(...sizes)), String(Math.max(...sizes)), "03"]);
});

test.each([
  ["init.secret=files", undefined],
  ["settingsConfigMap=mine", undefined],
  ["acl.enabled=false,insecure=true", undefined],
  ["extraEnvironment.KONSUL_DNS_PERMISSIONS=anonymous", "anonymous"],
])("with %s, dns.enabled is accepted, and opens no catalog by itself", (value, expected) => {
  const { env } = podsIn(render([value, "dns.enabled=true"])).StatefulSet.spec.containers[0];
  expect(env.find(({ name }) => name === "KONSUL_DNS_PERMISSIONS")?.value).toBe(expected);
});

test("the notes ask for a token only with ACLs", () => {
  // helm template prints no notes, so this copy of the chart renders them as an object.
  const chart = join(parent, "with-notes");
  cpSync(CHART, chart, { recursive: true });
  const notes = 'apiVersion: v1\nkind: Notes\ntext: {{ include "konsul/templates/NOTES.txt" . | quote }}';
  writeFileSync(join(chart, "templates", "notes.yaml"), notes);
  const mentions = (values: string) => {
    const { text } = render([`serviceMonitor.enabled=true,${values}`], chart).find(({ kind }) => kind === "Notes");
    return [/WARNING.*serviceMonitor\.tokenSecret/.test(text), text.includes("konsul leave --token")];
  };
  expect(mentions("")).toEqual([true, true]);
  expect(mentions("serviceMonitor.tokenSecret.name=metrics")).toEqual([false, true]);
  expect(mentions("acl.enabled=false,insecure=true")).toEqual([false, false]);
});

test.each([
  ["tls.api.enabled=false", "https://127.0.0.1:8888"],
  ["tls.api.enabled=true,tls.api.secret=api", "https://$(KONSUL_HTTP_ADVERTISE_ADDR)"],
])("a command in a server's pod needs DNS only if the certificate does: %s", (values, value) => {
  expect(podsOf(values).StatefulSet.spec.containers[0].env).toContainEqual({ name: "KONSUL_HTTP_ADDR", value });
});

test("labels and affinity add to the chart's own", () => {
  const labels = ["podLabels", "agents.podLabels", "jobs.podLabels"].flatMap((name) => [
    `${name}.team=a`,
    `${name}.app\\.kubernetes\\.io/name=other`,
  ]);
  const pods = podsOf(...labels, "affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1");
  for (const { metadata } of Object.values(pods))
    expect(metadata.labels).toMatchObject({ team: "a", "app.kubernetes.io/name": expect.stringMatching(/^konsul/) });
  expect(Object.keys(pods.StatefulSet.spec.affinity)).toEqual(["nodeAffinity", "podAntiAffinity"]);
});

test("only the DNS Service and the peers' include servers that are not ready", () => {
  const services = render(["init.secret=files,dns.enabled=true,etcd.enabled=true"]).filter(
    ({ kind }) => kind === "Service",
  );
  const all = services.map(({ metadata, spec }) => [metadata.name, spec.publishNotReadyAddresses === true]);
  expect(Object.fromEntries(all)).toEqual({
    k: false,
    "k-peers": true,
    "k-dns": true,
    "k-dns-ready": false,
    "k-etcd": false,
  });
});

test("only etcd's Service has both of the ports that the catalog sync needs, whatever service.type exposes", () => {
  const manifests = render([
    "init.secret=files,dns.enabled=true,etcd.enabled=true,service.type=LoadBalancer,service.port=443",
  ]);
  const services = manifests.filter(({ kind }) => kind === "Service");
  const withGrpc = services.filter(({ spec }) => spec.ports.some(({ port }) => port === 2379));
  expect(withGrpc.map(({ metadata, spec }) => [metadata.name, spec.type, spec.ports])).toEqual([
    [
      "k-etcd",
      undefined,
      [
        { name: "etcd", port: 2379, targetPort: "etcd" },
        { name: "http", port: 8888, targetPort: "http" },
      ],
    ],
  ]);
});

test("as a dependency, the chart has its own names and selectors, and can be turned off", () => {
  cpSync(CHART, join(parent, "charts", "konsul"), { recursive: true });
  const dependencies = [{ name: "konsul", version: "*", condition: "konsul.enabled" }];
  writeFileSync(
    join(parent, "Chart.yaml"),
    JSON.stringify({ apiVersion: "v2", name: "shop", version: "1.0.0", dependencies }),
  );
  expect(render(["enabled=false"], parent, "konsul.")).toEqual([]);
  const manifests = render(["enabled=true", "fullnameOverride=store", ...NO_IDS], parent, "konsul.");
  expect(manifests.filter(({ metadata }) => !metadata.name.startsWith("store"))).toEqual([]);
  const { metadata, spec } = podsIn(manifests).StatefulSet;
  expect([metadata.labels["konsul/cluster"], Object.keys(spec.securityContext)]).toEqual([
    "store",
    ["runAsNonRoot", "seccompProfile"],
  ]);
});
