import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { helm } from "../deploy/helm.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, temporaryFolder } from "./agent-process.ts";
import { adminOf, Container } from "./containers.ts";
import { createNetwork, type Network } from "./network.ts";

let network: Network | undefined;

afterEach(cleanUp);
afterAll(() => network?.remove());

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const PODS = [0, 1, 2].map((at) => `k-${at}.k-peers.ns.svc`);
const SERVICES = ["k", "k.ns", "k.ns.svc", "k.ns.svc.cluster.local", "k-0.k-peers.ns.svc.cluster.local"];
const BALANCER = "konsul.example";
const NAMES = [
  [PODS[0], ...SERVICES, "k-etcd.ns.svc", BALANCER, "other.example"],
  [PODS[1], "k-peers.ns.svc"],
  [PODS[2]],
];
const ALL_PARTS = [
  "agents.enabled=true,dns.enabled=true,etcd.enabled=true",
  "backup.enabled=true,backup.claim=backups,backup.tokenSecret.name=admin",
  "scaleDown.enabled=true,scaleDown.tokenSecret.name=admin",
  "serviceMonitor.enabled=true,serviceMonitor.tokenSecret.name=admin",
];

function template(values) {
  const flags = ["image.repository=konsul", "init.secret=files", ...values].flatMap((value) => ["--set", value]);
  return Bun.spawnSync([helm(), "template", "k", CHART, "--namespace=ns", ...flags]);
}

function render(values) {
  const { stdout, stderr } = template(values);
  expect(stderr.toString()).toBe("");
  return parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
}

/** The Secrets as the manual creates them, by name and key. */
async function createSecrets() {
  const folder = temporaryFolder();
  const words = ["init", `--servers=${PODS.join(",")}`, `--load-balancer=${BALANCER}`, `--out=${folder}`];
  expect((await konsul(words)).code).toBe(0);
  const admin = adminOf(folder);
  const files = ["server.yaml", "client.yaml"].map((name) => [name, readFileSync(join(folder, name), "utf8")]);
  return {
    files: { ...Object.fromEntries(files), "ca.crt": admin.KONSUL_CA_CERT },
    admin: { token: admin.KONSUL_TOKEN },
  };
}

/** Does what the kubelet does for a pod of this kind: mounts its Secrets, and resolves its variables. */
function podOf({ manifests, secrets }, kind, at) {
  const { spec: outer } = manifests.find((one) => one.kind === kind);
  const { spec } = (outer.jobTemplate?.spec ?? outer).template;
  const [main] = spec.containers;
  const container = new Container(network, at, NAMES);
  const mounted = [];
  for (const { name, mountPath } of main.volumeMounts) {
    const secret = spec.volumes.find((volume) => volume.name === name)?.secret;
    if (secret === undefined) continue;
    const own = secrets[secret.secretName];
    mkdirSync(container.own(mountPath));
    for (const { key, path } of secret.items ?? Object.keys(own).map((one) => ({ key: one, path: one }))) {
      writeFileSync(join(container.own(mountPath), path), own[key], { mode: 0o440 });
      mounted.push(key);
    }
  }
  const fields = { "metadata.name": `k-${at}`, "spec.nodeName": "node-a", "status.hostIP": network.address(at) };
  fields["status.podIP"] = network.address(at);
  const mapOf = (name) => manifests.find((one) => one.kind === "ConfigMap" && one.metadata.name === name).data;
  const environmentOf = ({ envFrom = [], env = [] }) => {
    const all = Object.assign({}, ...envFrom.map(({ configMapRef }) => mapOf(configMapRef.name)));
    for (const { name, value, valueFrom: { fieldRef, secretKeyRef, configMapKeyRef } = {} } of env) {
      if (fieldRef !== undefined) all[name] = fields[fieldRef.fieldPath];
      else if (configMapKeyRef !== undefined) all[name] = mapOf(configMapKeyRef.name)[configMapKeyRef.key];
      else if (secretKeyRef === undefined) all[name] = value.replaceAll(/\$\((\w+)\)/g, (_, other) => all[other]);
      else all[name] = secrets[secretKeyRef.name][secretKeyRef.key];
    }
    return all;
  };
  const runScript = async (one) => container.run([...one.command, ...one.args], environmentOf(one));
  return {
    container,
    main,
    mounted,
    prepare: async () => runScript(spec.initContainers[0]),
    runJob: async () => runScript(main),
    start: () => container.start(main.args, environmentOf(main)),
    exec: async (words) => container.run(["konsul", ...words, `--token=${secrets.admin.token}`], environmentOf(main)),
  };
}

async function untilProbesPass({ main }, at) {
  for (const { httpGet } of [main.livenessProbe, main.readinessProbe]) {
    const url = `${httpGet.scheme}://${network.address(at)}:8888${httpGet.path}`.toLowerCase();
    // The kubelet verifies no certificate.
    const probe = async () => (await fetch(url, { tls: { rejectUnauthorized: false } }).catch(() => {}))?.status;
    await until(`${url} passes`, probe, { equals: 200 });
  }
}

test.if(requires("network namespaces", "dig", "curl"))(
  "every part of the chart works with konsul init's files",
  async () => {
    network ??= createNetwork(4);
    const release = { manifests: render([...ALL_PARTS, `init.names={${BALANCER}}`]), secrets: await createSecrets() };
    const { files, admin } = release.secrets;
    const servers = [0, 1, 2].map((at) => podOf(release, "StatefulSet", at));
    const [agent, backup] = ["DaemonSet", "CronJob"].map((kind) => podOf(release, kind, 3));
    expect([agent.mounted, backup.mounted]).toEqual([["client.yaml"], ["ca.crt"]]);
    for (const prepared of await Promise.all(servers.map(async (server) => server.prepare())))
      expect(prepared).toMatchObject({ code: 0, out: expect.stringContaining("a new cluster of 3") });
    const logs = [...servers, agent].map((pod) => pod.start());
    for (const [at, pod] of [...servers, agent].entries()) await untilProbesPass(pod, at);
    expect(await servers[1].exec(["cluster", "wait", "--voters=3", "--machine=node-a"])).toMatchObject({ code: 0 });

    const replaced = podOf(release, "StatefulSet", 2);
    await until("a new pod finds the cluster", async () => (await replaced.prepare()).out.includes("running cluster"));

    expect(await agent.exec(["kv", "put", "a", "1"])).toMatchObject({ code: 0 });
    expect((await fetch(`http://${network.address(3)}:8888/kv/a`)).status).toBe(401);
    const status = JSON.parse((await agent.exec(["cluster", "status", "--json"])).out);
    expect(status.security).toEqual([]);
    expect(logs.map((log) => log()).join("")).not.toContain("audit log");
    for (const at of [0, 3]) {
      const lookUp = async () =>
        (await backup.container.run(["dig", "+short", `@${network.address(at)}`, "-p8600", "node-a.node.consul"])).out;
      await until("DNS resolves the node", lookUp, { equals: `${network.address(3)}\n` });
    }

    const client = { KONSUL_CA_CERT: files["ca.crt"], KONSUL_TOKEN: admin.token };
    const get = async (host) =>
      backup.container.run(["konsul", "kv", "get", "a", "--consistent", `--http-addr=https://${host}:8888`], client);
    for (const host of [...SERVICES, BALANCER]) expect([host, await get(host)]).toMatchObject([host, { code: 0 }]);
    expect((await get("other.example")).code).toBe(1);
    const etcd = ["curl", "-fsS", "--cacert", "/etc/konsul/api/ca.crt", "https://k-etcd.ns.svc:2379/version"];
    expect(await backup.container.run(etcd)).toMatchObject({ code: 0 });

    const [{ scheme, path, tlsConfig }] = release.manifests.find(({ kind }) => kind === "ServiceMonitor").spec
      .endpoints;
    const tls = {
      ca: release.secrets[tlsConfig.ca.secret.name][tlsConfig.ca.secret.key],
      serverName: tlsConfig.serverName,
    };
    const headers = { Authorization: `Bearer ${admin.token}` };
    expect((await fetch(`${scheme}://${network.address(2)}:8888${path}`, { tls, headers })).status).toBe(200);

    expect(await backup.runJob()).toMatchObject({ code: 0 });
    expect(readdirSync(backup.container.own("/backup"))).toHaveLength(1);

    const smaller = podOf({ ...release, manifests: render([...ALL_PARTS, "replicas=1"]) }, "Job", 3);
    expect(smaller.mounted).toEqual(["ca.crt"]);
    expect(await smaller.runJob()).toMatchObject({ code: 0 });
    expect(await servers[0].exec(["cluster", "wait", "--voters=1"])).toMatchObject({ code: 0 });
  },
);

test.if(requires("network namespaces"))(
  "the init container names a wrong file, and a name that would be lost",
  async () => {
    network ??= createNetwork(4);
    const [manifests, secrets] = [render([]), await createSecrets()];
    const prepare = async (files) => podOf({ manifests, secrets: { files } }, "StatefulSet", 0).prepare();
    expect(await prepare(secrets.files)).toMatchObject({
      code: 1,
      problems: expect.stringMatching(/^konsul.example .*init.names/),
    });
    const swapped = await prepare({ ...secrets.files, "server.yaml": secrets.files["client.yaml"] });
    expect(swapped).toMatchObject({ code: 1, problems: expect.stringContaining("is not the one from konsul init") });
  },
);

test.each([
  "joinToken.existingSecret=mine",
  "joinToken.value=mine",
  "tls.peers.enabled=true,tls.peers.secret=mine",
  "acl.enabled=false",
  "acl.initialTokenSecret.name=mine",
  "agents.joinTokenSecret.name=mine",
  "agents.tlsSecret=mine",
  "extraEnvironment.KONSUL_AUTO_TLS_NAMES=a",
  "init.names={a},init.secret=",
])("the chart rejects %s beside init.secret, and names it", (value) => {
  const { exitCode, stderr } = template([value]);
  expect([exitCode, stderr.toString()]).toEqual([1, expect.stringContaining(`: ${value.split("=")[0]}`)]);
});

test("settingsConfigMap may name none of the chart's own ConfigMaps", () => {
  const own = render([...ALL_PARTS, "settingsConfigMap=k-settings"]).filter(({ kind }) => kind === "ConfigMap");
  expect(own).not.toBeEmpty();
  for (const { metadata } of own)
    expect(template([`settingsConfigMap=${metadata.name}`]).stderr.toString()).toContain("belongs to the chart");
});
