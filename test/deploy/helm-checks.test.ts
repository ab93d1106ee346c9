// What the chart does with the release that `lookup` finds, here on a mock API server.
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { REMOVED_MESSAGE } from "../../src/replica/index.ts";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const GROUPS = {
  "/api/v1": ["Pod", "Secret", "ConfigMap", "Service", "PersistentVolumeClaim"],
  "/apis/apps/v1": ["StatefulSet", "DaemonSet"],
  "/apis/policy/v1": ["PodDisruptionBudget"],
};
/** One document serves as the version, and as each list of the API's groups. */
const DISCOVERY = {
  gitVersion: "v1.33.0",
  versions: ["v1"],
  groups: ["apps", "policy"].map((name) => ({ name, versions: [{ groupVersion: `${name}/v1`, version: "v1" }] })),
};
const PLAIN_AGENTS = "agents.enabled=true,agents.joinTokenSecret.name=agents";
const AGENTS = `${PLAIN_AGENTS},agents.dataDirectory=/var/lib/konsul-agent`;
const SCALE_DOWN = "scaleDown.enabled=true,scaleDown.tokenSecret.name=admin";
const RESTART = "podLabels.a=b";

const folder = mkdtempSync(join(tmpdir(), "konsul-lookup-"));
const pluralOf = (kind: string) => `${kind.toLowerCase()}s`;
let objects = [];
/** What Helm has read, such as "get pods". */
let reads = new Set();

setDefaultTimeout(120_000);

const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  fetch({ url }) {
    const [group, rest = ""] = new URL(url).pathname.split("/namespaces/ns/");
    const [plural, name] = rest.split("/");
    const resources = GROUPS[group]?.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true }));
    if (plural === "") return Response.json({ ...DISCOVERY, resources });
    reads.add(`${name === undefined ? "list" : "get"} ${plural}`);
    const items = objects.filter(({ kind }) => pluralOf(kind) === plural);
    if (name === undefined) return Response.json({ apiVersion: "v1", kind: "List", items });
    const found = items.find(({ metadata }) => metadata.name === name);
    return found === undefined ? new Response("", { status: 404 }) : Response.json(found);
  },
});

beforeAll(() => {
  helm();
  const clusters = [{ name: "mock", cluster: { server: server.url.origin } }];
  const contexts = [{ name: "mock", context: { cluster: "mock" } }];
  writeFileSync(join(folder, "config"), JSON.stringify({ clusters, contexts, "current-context": "mock" }), {
    mode: 0o600,
  });
}, 300_000);
afterAll(async () => {
  await server.stop(true);
  rmSync(folder, { recursive: true });
});

async function render(present, values: string, command = ["--is-upgrade"], chart = CHART) {
  [objects, reads] = [present, new Set()];
  const words = [
    "template",
    "k",
    chart,
    "--namespace=ns",
    "--dry-run=server",
    `--set=image.repository=konsul,${values}`,
  ];
  const env = { HOME: folder, KUBECONFIG: join(folder, "config") };
  const child = Bun.spawn([helm(), ...words, "--disable-openapi-validation", ...command], { env, stderr: "pipe" });
  const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  const manifests = parseAllDocuments(out).flatMap((document) => document.toJS() ?? []);
  return { problems, manifests, find: (kind: string) => manifests.find((one) => one.kind === kind) };
}

/** A release with these values. `pods` has + for each ready server, and - for the others. */
async function running(pods: string, values = "") {
  const { problems, manifests, find } = await render([], `replicas=${pods.length},${values}`, []);
  expect(problems).toBe("");
  const owner = { "meta.helm.sh/release-name": "k", "meta.helm.sh/release-namespace": "ns" };
  for (const { metadata } of manifests) metadata.annotations = { ...metadata.annotations, ...owner };
  const counts = { readyReplicas: pods.replaceAll("-", "").length, updatedReplicas: pods.length };
  find("StatefulSet").status = { currentRevision: "a", updateRevision: "a", ...counts };
  const own = pods.split("").flatMap((state, at) => [
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: `data-k-${at}` } },
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: `k-${at}` },
      status: { conditions: [{ type: "Ready", status: state === "+" ? "True" : "False" }] },
    },
  ]);
  return [...manifests, ...own];
}

test.each([
  ["+++", "", "replicas=1", "must leave the cluster first: k-1, k-2"],
  ["++++-", "", "replicas=3", "must leave the cluster first: k-3."],
  ["---", "", "replicas=1", "cannot be lowered while a server that stays is not ready: k-0"],
  ["+-+++", "", `replicas=3,${SCALE_DOWN}`, "cannot be lowered"],
  ["-++", "", RESTART, "would restart k-2"],
  ["+-+-+", "replicas=5", RESTART, "would restart k-4"],
  ["+++", "", "fullnameOverride=other", "the servers are named k."],
  ["+++", AGENTS, "agents.enabled=false", "would leave discovery"],
  ["+++", "agents.enabled=true,init.secret=files", "agents.enabled=false", "would leave discovery"],
  ["+++", AGENTS, "agents.dataDirectory=/other", "in /var/lib/konsul-agent/ns/k,"],
  ["+++", AGENTS, "agents.dataDirectory=", "in /var/lib/konsul-agent/ns/k,"],
  ["+++", AGENTS, "agents.nodeSelector.disk=ssd", "do not match disk"],
  ["+++", `${AGENTS},agents.nodeSelector.disk=hdd`, "agents.nodeSelector.disk=ssd", "do not match disk"],
  ["+++", "fullnameOverride=one", "fullnameOverride=other", "the servers are named one."],
  ["+++", "", "init.secret=files", "replaces the join tokens"],
  ["+++", "init.secret=files", "init.secret=", "replaces the join tokens"],
  ["+++", "joinToken.value=old", "joinToken.value=new", "could not reach the others"],
])("servers %s with %j: an upgrade with %s needs the override of its revision", async (pods, before, values, why) => {
  const [release, all] = [await running(pods, before), [before, values].filter(Boolean).join(",")];
  expect((await render(release, `${all},allowUnsafeRevision=7`)).problems).toContain(why);
  expect((await render(release, `${all},allowUnsafeRevision=1`)).problems).toBe("");
});

test.each([
  ["+++--", "replicas=3", "pre-rollback,pre-upgrade"],
  ["+++++", "replicas=3,allowUnsafeRevision=1", "pre-rollback"],
  ["+++++", `replicas=3,${SCALE_DOWN}`, "pre-rollback,pre-upgrade"],
  ["+++", `replicas=5,${SCALE_DOWN}`, "pre-rollback"],
  ["---", `${RESTART},${SCALE_DOWN}`, "pre-rollback"],
  ["--+", RESTART, "pre-rollback"],
  ["++-", RESTART, "pre-rollback"],
  ["-++++", `replicas=5,${RESTART}`, "pre-rollback"],
  ["-++", "service.port=80", "pre-rollback"],
  ["-++", `${RESTART},updateStrategy=OnDelete`, "pre-rollback"],
])("servers %s: an upgrade with %s passes, and its job is the hook %s", async (pods, values, hook) => {
  const { problems, find } = await render(await running(pods), values);
  expect([problems, find("Job")?.metadata.annotations["helm.sh/hook"]]).toEqual(["", hook]);
});

test("where no StatefulSet is visible, as under Argo CD, the job checks every upgrade", async () => {
  const { find } = await render([], "", []);
  expect(find("Job").metadata.annotations["helm.sh/hook"]).toBe("pre-rollback,pre-upgrade");
});

test("client agents may gain a directory and nodes", async () => {
  const release = await running(
    "+++",
    `${AGENTS},agents.dataDirectory=,agents.nodeSelector.a=b,agents.nodeSelector.c=d`,
  );
  expect((await render(release, `${AGENTS},agents.nodeSelector.a=b`)).problems).toBe("");
});

test.each([
  [PLAIN_AGENTS, ""],
  [AGENTS, ""],
  [`${PLAIN_AGENTS},agents.dataDirectory=/other`, "agents.dataDirectory=null,safetyChecks.enabled=false"],
])("client agents with %s stay as they are if an upgrade names no directory", async (before, values) => {
  const release = await running("+++", before);
  const { problems, manifests } = await render(release, `${PLAIN_AGENTS},${values}`);
  expect([problems, agentsIn(manifests)]).toEqual(["", agentsIn(release)]);
});

const agentsIn = (manifests) => [
  manifests.find(({ kind }) => kind === "DaemonSet").spec,
  manifests.find(({ metadata }) => metadata.name === "k-revision").data.AGENT_DIRECTORY,
];

test("a terminating server is down, although its StatefulSet counts it as ready", async () => {
  const release = await running("+++");
  release.find(({ kind }) => kind === "StatefulSet").status.updatedReplicas = 2;
  release.find(({ metadata }) => metadata.name === "k-0").metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
  expect((await render(release, RESTART)).problems).toContain("would restart k-2");
});

/** The reads of the last rendering that Helm itself does not need for these manifests. */
const readsBeyond = (manifests) =>
  [...reads].filter(
    (read) => read !== "get secrets" && !manifests.some(({ kind }) => read === `get ${pluralOf(kind)}`),
  );

test.each(["", "init.secret=files", AGENTS])(
  "with %j, an install or a healthy upgrade reads only the release's kinds",
  async (values) => {
    const release = await running("+++", values);
    const own = release.filter(({ metadata }) => metadata.labels !== undefined);
    expect(readsBeyond(own)).toEqual([]);
    const { problems, find } = await render(release, `${RESTART},${values}`);
    expect([problems, readsBeyond(own), find("Job").metadata.annotations["helm.sh/hook"]]).toEqual([
      "",
      [],
      "pre-rollback",
    ]);
  },
);

test("without safetyChecks, nothing is refused or read for them, and only scaleDown has a job", async () => {
  const release = await running("-++", AGENTS);
  const hooksOf = async (values: string) => {
    const { problems, manifests } = await render(release, `safetyChecks.enabled=false,${values}`);
    expect([problems, readsBeyond(manifests)]).toEqual(["", []]);
    return manifests.flatMap(({ metadata }) => metadata.annotations?.["helm.sh/hook"] ?? []);
  };
  expect(await hooksOf("replicas=1")).toEqual(["test"]);
  expect(await hooksOf("fullnameOverride=other")).toEqual(["test"]);
  expect(await hooksOf(SCALE_DOWN)).toEqual(["pre-rollback,pre-upgrade", "test"]);
});

test("a second cluster under an alias is no new name of the first", async () => {
  const parent = join(folder, "parent");
  cpSync(CHART, join(parent, "charts", "konsul"), { recursive: true });
  const dependencies = ["konsul", "konsul-2"].map((alias) => ({ name: "konsul", version: "*", alias }));
  writeFileSync(
    join(parent, "Chart.yaml"),
    JSON.stringify({ apiVersion: "v2", name: "shop", version: "1.0.0", dependencies }),
  );
  const values = "konsul.image.repository=a,konsul-2.image.repository=a,konsul-2.fullnameOverride=two";
  const first = await running("+++");
  const { problems, manifests } = await render(first, values, undefined, parent);
  expect(problems).toBe("");
  const set = manifests.find(({ kind, metadata }) => kind === "StatefulSet" && metadata.name === "two");
  const second = [{ ...set, status: { readyReplicas: 3, updatedReplicas: 3 } }];
  expect((await render(second, values, undefined, parent)).problems).toBe("");
  const renamed = await render([...first, ...second], `${values}-b`, undefined, parent);
  expect(renamed.problems).toContain("the servers are named two.");
});

/**
 * `konsul` and `getent` for the servers in PODS: + ready, - without a leader, x left, ! refusing, ? without an address,
 * n never started.
 */
const PROGRAMS = `state() { at=\${1#*k-}; echo "$PODS" | cut -c$((\${at%%.*} + 1)); }
  getent() { case $(state "$2") in "" | "?" | n) return 2 ;; esac; }
  sleep() { :; }
  members() { for at in 0 1 2 3 4; do case $(state "k-$at") in "" | x | n) ;; *) echo "k-$at.k-peers.ns.svc:7000" ;; esac; done; }
  konsul() { [ "\${3:-}" != --addresses ] || { members; return; }; [ "$1" = health ] || return 1; case $(state "$4") in +) return 0 ;; -) echo "not ready: no cluster leader" ;; x) echo "not ready: ${REMOVED_MESSAGE}" ;; esac; return 1; }`;

test.each([
  ["+++xx", 5, ""],
  ["+++nn", 5, ""],
  ["+++?n", 5, "k-3 must leave"],
  ["---", 3, ""],
  ["???", 3, ""],
  ["+++x+", 5, "k-4 must leave"],
  ["+++-x", 5, "k-3 must leave"],
  ["+++!!", 5, "k-4 must leave"],
  ["+++??", 5, "k-4 must leave"],
  ["+++--", 3, "k-4 must leave"],
  ["+-+xx", 5, "k-1 is not ready"],
])("servers %s of a release with %d: the job for 3 replicas objects %j", async (PODS, replicas, why) => {
  expect(await runJob(PODS, await running("+".repeat(replicas)), "replicas=3")).toEqual(objection(why));
});

test.each([
  ["-++", "", RESTART, "would restart k-2, which the quorum needs, because these servers are not ready: k-0"],
  ["+?+", SCALE_DOWN, `${SCALE_DOWN},${RESTART}`, "would restart k-2"],
  ["+-+-+", "", `replicas=5,${RESTART}`, "would restart k-4"],
  ["-++", "", `replicas=5,${RESTART}`, "would restart k-2"],
  ["-++", "", "service.port=80", ""],
  ["-++", "", `${RESTART},updateStrategy=OnDelete`, ""],
  ["-++", "", `${RESTART},safetyChecks.enabled=false,${SCALE_DOWN}`, ""],
  ["-++", "", `${RESTART},allowUnsafeRevision=1,${SCALE_DOWN}`, ""],
  ["++!", "", RESTART, ""],
  ["---", "", RESTART, ""],
  ["+", "", `replicas=1,${RESTART}`, ""],
  ["+++", "", AGENTS, ""],
  ["+++", AGENTS, PLAIN_AGENTS, "Set it to /var/lib/konsul-agent"],
  ["+++", AGENTS, "agents.enabled=false", "would leave discovery"],
  ["+++", AGENTS, `${AGENTS},agents.dataDirectory=`, "in /var/lib/konsul-agent/ns/k,"],
  ["+++", AGENTS, `${AGENTS},agents.dataDirectory=/var/lib/konsul-agent/`, ""],
  ["+++", `${AGENTS},agents.dataDirectory=`, AGENTS, ""],
  ["+++", `${AGENTS},agents.nodeSelector.disk=ssd2`, `${AGENTS},agents.nodeSelector.disk=ssd`, "match disk=ssd"],
  ["+++", `${AGENTS},agents.nodeSelector.a=b,agents.nodeSelector.c=d`, `${AGENTS},agents.nodeSelector.c=d`, ""],
])("servers %s with %j: the job of a rollback to %s objects %j", async (pods, before, values, why) => {
  expect(await runJob(pods, await running("+".repeat(pods.length), before), values)).toEqual(objection(why));
});

/** The CLI with a token. It notes each removal. A server's own leave needs its URL, and works only if it is ready. */
const WITH_TOKEN = `konsul() {
    case $* in
      "cluster peers") members | sed 's|^\\(k-.\\)\\(.*\\):7000|\\1  a  b  c  d  https://\\1\\2:8888  e|' ;;
      "leave --http-addr https://k-"?".k-peers.ns.svc:8888") [ "$(state "$3")" = + ] && echo left >&2 ;;
      "cluster leave --node k-"?) echo removed >&2 ;;
      health*) [ "$(state "$4")" = + ] ;;
      *) return 1 ;;
    esac
  }`;

test.each([
  ["+++++", 0, /^k-4 is leaving\nleft\nk-3 is leaving\nleft\n$/],
  ["++++?", 0, /^k-4 is leaving\nremoved\nk-3 is leaving\nleft\n$/],
  ["++++x", 0, /^k-3 is leaving\nleft\n$/],
  ["+?+++", 1, /^replicas cannot be lowered while k-1 is not ready[^]*running.\n$/],
  ["++-+x", 1, /^replicas cannot be lowered while k-2 is not ready/],
  ["+?+", 0, /^$/],
])("servers %s with HTTPS: the job of scaleDown for 3 replicas exits with %d", async (pods, code, log) => {
  const values = `${SCALE_DOWN},init.secret=files`;
  const release = await running("+".repeat(pods.length), values);
  expect(await runJob(pods, release, values, WITH_TOKEN)).toEqual([code, expect.stringMatching(log)]);
});

const objection = (why: string) => (why === "" ? [0, ""] : [1, expect.stringContaining(why)]);

/** Runs the job of a revision with these values, which was rendered without `lookup`. */
async function runJob(PODS: string, release, values: string, programs = "") {
  const [{ args, env }] = (await render([], values, [])).find("Job").spec.template.spec.containers;
  const stored = ({ name, key }) => release.find(({ metadata }) => metadata.name === name).data[key];
  const variables = env
    .map(({ name, value, valueFrom }) => [name, valueFrom?.configMapKeyRef ? stored(valueFrom.configMapKeyRef) : value])
    .filter(([, value]) => value !== undefined);
  const { exitCode, stderr } = Bun.spawnSync(["sh", "-c", `${PROGRAMS}\n${programs}\n${args[0]}`], {
    env: { PATH: process.env["PATH"], PODS, ...Object.fromEntries(variables) },
  });
  return [exitCode, stderr.toString()];
}

test("an install over kept volumes needs all of their servers", async () => {
  const claims = (await running("+++++", "init.secret=files")).filter(
    ({ kind, metadata }) =>
      kind === "PersistentVolumeClaim" || metadata.annotations?.["helm.sh/resource-policy"] === "keep",
  );
  expect((await render(claims, "replicas=3", [])).problems).toContain("data-k-3 is of a larger cluster");
  expect((await render(claims, "replicas=5", [])).problems).toBe("");
});

test("old pods keep their join token, whatever its key is now", async () => {
  const release = await running("+++", "joinToken.value=old");
  const { find } = await render(release, "joinToken.key=other");
  expect(find("Secret").data).toEqual({ token: btoa("old"), other: btoa("old") });
  expect((await render(release, "joinToken.value=new\nold")).problems).toBe("");
});

test.each(["LoadBalancer", "NodePort"])("a Service of the type %s does not outlive its values", async (type) => {
  const release = await running("+++", `service.type=${type},service.annotations.scheme=internal`);
  for (const values of ["", "safetyChecks.enabled=false", "service.type=null,service.annotations.scheme=internal"]) {
    const { problems } = await render(release, values);
    expect(problems).toContain(`is a ${type} with the annotations {"scheme":"internal"}`);
    expect(problems).toMatch(/set service\.type=.* service\.annotations/);
  }
  for (const given of ["ClusterIP", "LoadBalancer", "NodePort"]) {
    const { manifests } = await render(release, `service.type=${given}`);
    expect(manifests.flatMap(({ kind, spec }) => (kind === "Service" ? (spec.type ?? []) : []))).toEqual([given]);
  }
});
