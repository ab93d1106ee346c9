// What the chart does with the release that `lookup` finds, here on a mock API server.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "deploy", "helm", "konsul");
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
const AGENTS = "agents.enabled=true,agents.joinTokenSecret.name=agents";
const SCALE_DOWN = "scaleDown.enabled=true,scaleDown.tokenSecret.name=admin";
const RESTART = "podLabels.a=b";

const folder = mkdtempSync(join(tmpdir(), "konsul-lookup-"));
const pluralOf = (kind: string) => `${kind.toLowerCase()}s`;
let objects = [];

const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  fetch({ url }) {
    const [group, rest = ""] = new URL(url).pathname.split("/namespaces/ns/");
    const [plural, name] = rest.split("/");
    const resources = GROUPS[group]?.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true }));
    if (plural === "") return Response.json({ ...DISCOVERY, resources });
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

async function render(present, values: string, command = ["--is-upgrade"]) {
  objects = present;
  const words = [
    "template",
    "k",
    CHART,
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
  find("StatefulSet").status = { currentRevision: "a", updateRevision: "a" };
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

test("an install over kept volumes needs all of their servers", async () => {
  const claims = (await running("+++++")).filter(({ kind }) => kind === "PersistentVolumeClaim");
  expect((await render(claims, "replicas=3", [])).problems).toContain("data-k-3 is of a larger cluster");
  expect((await render(claims, "replicas=5", [])).problems).toBe("");
});

test("old pods keep their join token, whatever its key is now", async () => {
  const release = await running("+++", "joinToken.value=old");
  const { find } = await render(release, "joinToken.key=other");
  expect(find("Secret").data).toEqual({ token: btoa("old"), other: btoa("old") });
  expect((await render(release, "joinToken.value=new\nold")).problems).toBe("");
});

test("the ConfigMap that pods of 0.5.0 read changes only once their rollout has ended", async () => {
  const release = await running("+++");
  const set = release.find(({ kind }) => kind === "StatefulSet");
  const level = async () =>
    (await render(release, "extraEnvironment.KONSUL_LOG_LEVEL=bad")).find("ConfigMap").data.KONSUL_LOG_LEVEL;
  expect(await level()).toBe("bad");
  set.status.updateRevision = "b";
  expect(await level()).toBeUndefined();
  set.status.updateRevision = "a";
  delete set.metadata.annotations;
  expect(await level()).toBeUndefined();
});
