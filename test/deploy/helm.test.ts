import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { loadConfig, SETTINGS, variableOf } from "../../src/config/index.ts";
import { helm } from "./helm.ts";

const TOP = join(import.meta.dir, "..", "..");
const CHART = join(TOP, "deploy", "helm", "konsul");

const ALL_PORTS = [
  "dns.enabled=true,extraEnvironment.KONSUL_DNS_PERMISSIONS=all",
  "etcd.enabled=true",
  "checks.allow={10.0.0.0/8,fd00::/8}",
  "networkPolicy.enabled=true",
];
const AGENTS_WITH_CERTIFICATES = [
  "agents.enabled=true",
  "agents.joinTokenSecret.name=agents",
  "tls.api.enabled=true",
  "tls.api.secret=api",
  "tls.api.requireClientCertificate=true",
  "agents.apiTlsSecret=agents-api",
];

/** Every optional part, and each size. */
const VARIANTS: readonly (readonly string[])[] = [
  [],
  ["replicas=1", "antiAffinity=none", "podDisruptionBudget.enabled=false"],
  [
    "replicas=5",
    "antiAffinity=required",
    "service.type=ClusterIP",
    "persistence.storageClass=fast",
    "updateStrategy=OnDelete",
  ],
  ["replicas=7", "tls.peers.enabled=true", "tls.peers.secret=peers", "tls.api.enabled=true", "tls.api.secret=api"],
  ["serviceMonitor.enabled=true", "serviceMonitor.tokenSecret.name=metrics", "prometheusRule.enabled=true"],
  [
    "scaleDown.enabled=true",
    "scaleDown.tokenSecret.name=admin",
    "replicas=3",
    "tls.api.enabled=true",
    "tls.api.secret=api",
  ],
  ["scaleDown.enabled=true", "acl.enabled=false", "insecure=true", "imagePullSecrets[0].name=pull"],
  [
    "tls.api.enabled=true",
    "tls.api.secret=api",
    "tls.api.requireClientCertificate=true",
    "scaleDown.enabled=true",
    "scaleDown.tokenSecret.name=admin",
    "serviceMonitor.enabled=true",
  ],
  ["joinToken.existingSecret=mine", "joinToken.key=secret", "insecure=true", "acl.enabled=false"],
  ["joinToken.value=abc", "nodeSelector.disk=ssd", "podAnnotations.a=b", "service.annotations.c=d"],
  [
    "zones.enabled=true",
    "priorityClassName=high",
    "networkPolicy.enabled=true",
    "backup.enabled=true,backup.claim=backups,backup.tokenSecret.name=backup",
    "backup.continuous.url=s3://bucket,backup.continuous.keySecret.name=key,backup.continuous.s3.serviceAccountName=a",
    "acl.initialTokenSecret.name=first",
    "extraVolumes[0].name=scratch",
    "extraVolumes[0].emptyDir.medium=Memory",
    "extraVolumeMounts[0].name=scratch",
    "extraVolumeMounts[0].mountPath=/scratch",
    "extraContainers[0].name=beside",
    "extraContainers[0].image=beside:1",
  ],
  [
    "agents.enabled=true",
    "agents.joinTokenSecret.name=agents",
    "agents.tlsSecret=agent",
    "agents.extraEnvironment.KONSUL_CHECKS_ALLOW=10.0.0.0/8",
    "agents.nodeSelector.disk=ssd",
    "agents.tolerations[0].operator=Exists",
    "tls.peers.enabled=true",
    "tls.peers.secret=peers",
    "networkPolicy.enabled=true",
  ],
  // As `helm upgrade --reuse-values` gives it, after a release that had no such part.
  ["init=null", "agents=null", "checks=null", "dns=null", "etcd=null", "networkPolicy.enabled=true"],
  ["enabled=true", "fullnameOverride=k", "podLabels.a=b", "jobs.podAnnotations.a=b", "clusterDomain=example"],
  [...ALL_PORTS, "dns.clusterIP=10.96.0.53", ...AGENTS_WITH_CERTIFICATES],
  ["init.secret=files", "init.names={a.example}", "agents.enabled=true", "serviceMonitor.enabled=true", ...ALL_PORTS],
  ["init.secret=files", "agents.enabled=true", "serviceMonitor.enabled=true", "podMonitor.enabled=true"],
  ["extraEnvironment.KONSUL_SERVICE_TTL=30s", "imagePullSecrets[0].name=pull", "tolerations[0].operator=Exists"],
];

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: {
    readonly replicas?: number;
    readonly podManagementPolicy?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly type?: string;
    readonly groups?: unknown;
    readonly endpoints?: readonly [{ readonly relabelings: unknown }];
    readonly selector?: Readonly<Record<string, string>>;
    readonly template?: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> };
      readonly spec: {
        readonly enableServiceLinks?: boolean;
        readonly initContainers: readonly [{ readonly args: readonly [string] }];
        readonly containers: readonly [
          {
            readonly env: readonly Named[];
            readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
          },
        ];
      };
    };
  };
}

interface Named {
  readonly name: string;
  readonly value?: string;
}

function run(words: readonly string[]): { readonly code: number; readonly out: string; readonly problems: string } {
  const child = Bun.spawnSync([helm(), ...words], { stdout: "pipe", stderr: "pipe" });
  return { code: child.exitCode, out: child.stdout.toString(), problems: child.stderr.toString() };
}

function flagsOf(values: readonly string[]): readonly string[] {
  return ["image.repository=registry.example/konsul", ...values].flatMap((value) => ["--set", value]);
}

function toManifest(json: string): Manifest {
  const manifest: Manifest = JSON.parse(json);
  return manifest;
}

function render(values: readonly string[]): readonly Manifest[] {
  const { code, out, problems } = run(["template", "k", CHART, "--namespace", "ns", ...flagsOf(values)]);
  expect([code, problems]).toEqual([0, ""]);
  return parseAllDocuments(out)
    .filter((document) => document.contents !== null)
    .map((document) => toManifest(JSON.stringify(document)));
}

const pick = (manifests: readonly Manifest[], kind: string): readonly Manifest[] =>
  manifests.filter((one) => one.kind === kind);

/** What the first container of a workload gets. A value from a Secret or from the pod is empty. */
function environmentOf(manifests, workload): Readonly<Record<string, string>> {
  const { env, envFrom = [] } = workload.spec.template.spec.containers[0];
  const dataOf = ({ name }) => pick(manifests, "ConfigMap").find(({ metadata }) => metadata.name === name).data;
  const all = Object.assign({}, ...envFrom.map(({ configMapRef }) => dataOf(configMapRef)));
  for (const { name, value = "", valueFrom: { configMapKeyRef: from } = {} } of env)
    all[name] = from === undefined ? value : dataOf(from)[from.key];
  return all;
}

/** On a fresh machine it is fetched first. */
const FETCH_MS_MAX = 300_000;

setDefaultTimeout(120_000);
beforeAll(() => void helm(), FETCH_MS_MAX);

describe("the Helm chart", () => {
  test("is accepted by helm lint in every variant", () => {
    for (const values of VARIANTS) {
      const { code, out } = run(["lint", "--strict", CHART, ...flagsOf(values)]);
      expect([values, code, code === 0 ? "" : out]).toEqual([values, 0, ""]);
    }
  });

  test("gives objects that Kubernetes' own types accept, with no field that they do not know", () => {
    const folder = mkdtempSync(join(tmpdir(), "konsul-chart-"));
    symlinkSync(join(TOP, "node_modules"), join(folder, "node_modules"));
    // Excess properties of literals are errors, at every depth: the compiler is the judge of unknown fields.
    const judge = (manifests: readonly Manifest[]): string => {
      const file = manifests.map(({ apiVersion, kind, ...rest }, at) => {
        const group = apiVersion.startsWith("monitoring.coreos.com/")
          ? `@kubernetes-models/prometheus-operator/${apiVersion}`
          : `kubernetes-models/${apiVersion}`;
        const object = JSON.stringify({ apiVersion, kind, ...rest });
        return `import type { I${kind} as T${at} } from "${group}";\nexport const o${at}: T${at} = ${object};`;
      });
      writeFileSync(join(folder, "objects.ts"), file.join("\n"));
      const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "preserve", "--types", ""];
      const tsc = join(TOP, "node_modules", ".bin", "tsc");
      const child = Bun.spawnSync([tsc, ...flags, "objects.ts"], { cwd: folder, stdout: "pipe" });
      return child.exitCode === 0 ? "" : child.stdout.toString();
    };
    try {
      const all = VARIANTS.flatMap(render);
      expect(new Set(all.map(({ kind }) => kind))).toEqual(
        new Set([
          "ConfigMap",
          "Secret",
          "Service",
          "StatefulSet",
          "DaemonSet",
          "PodDisruptionBudget",
          "ServiceMonitor",
          "PodMonitor",
          "PrometheusRule",
          "Job",
          "CronJob",
          "NetworkPolicy",
        ]),
      );
      expect(judge(all)).toBe("");
      const [set] = pick(render([]), "StatefulSet");
      const damaged = JSON.stringify(set).replace('"containerPort":8888', '"containerPort":8888,"hostname":"x"');
      expect(judge([toManifest(damaged)])).toContain("hostname");
      const mistyped = JSON.stringify(set).replace('"replicas":3', '"replicas":"3"');
      expect(judge([toManifest(mistyped)])).toContain("number");
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test("sets only settings that there are, and ones that fit together", () => {
    const forCommands = ["KONSUL_HTTP_ADDR", "KONSUL_CA_CERT", "KONSUL_CLIENT_CERT", "KONSUL_CLIENT_KEY"];
    const known = new Set([...SETTINGS.map(variableOf), ...forCommands, "TMPDIR"]);
    for (const values of VARIANTS) {
      const manifests = render(values);
      const [set] = pick(manifests, "StatefulSet");
      const environment = environmentOf(manifests, set);
      expect(Object.keys(environment).filter((name) => !known.has(name))).toEqual([]);
      const addresses = environment["KONSUL_RAFT_JOIN_ADDRESSES"]?.split(",") ?? [];
      expect(addresses).toHaveLength(set?.spec?.replicas ?? 0);
      // What the pods have, the machine of this test has not: files, and their own names.
      const here = Object.entries(environment).filter(([name]) => !name.includes("TLS") && !name.includes("_FILE"));
      const given = {
        ...Object.fromEntries(here),
        KONSUL_RAFT_JOIN_TOKEN: "token",
        ...("KONSUL_BACKUP_KEY_FILE" in environment ? { KONSUL_BACKUP_ENCRYPT: "false" } : {}),
        KONSUL_RAFT_NODE_ID: "k-0",
        KONSUL_RAFT_ADVERTISE_ADDR: addresses[0] ?? "",
        KONSUL_HTTP_ADVERTISE_ADDR: "k-0.k-peers.ns.svc:8888",
      };
      const loaded = loadConfig({ flags: new Map(), environment: given });
      expect([values, loaded.ok ? [] : loaded.error]).toEqual([values, []]);
    }
  });

  test("runs an agent on each machine if that is asked for, which no service of the servers selects", () => {
    expect(pick(render([]), "DaemonSet")).toEqual([]);
    const agents = ["agents.enabled=true", "agents.joinTokenSecret.name=agents"];
    for (const values of [agents, [...agents, "acl.enabled=false", "insecure=true"]]) {
      const manifests = render(values);
      const [set] = pick(manifests, "DaemonSet");
      const variables = set?.spec?.template?.spec.containers[0].env ?? [];
      const given = Object.entries(environmentOf(manifests, set)).filter(([name]) => !name.endsWith("_FILE"));
      const known = new Set([...SETTINGS.map(variableOf), "HOST_IP"]);
      expect(variables.filter(({ name }) => !known.has(name))).toEqual([]);
      const environment = { ...Object.fromEntries(given), KONSUL_RAFT_JOIN_TOKEN: "token" };
      const loaded = loadConfig({ flags: new Map([["client", ["true"]]]), environment });
      expect([values, loaded.ok ? loaded.value.raft.joinAddresses.length : loaded.error]).toEqual([values, 3]);
      const [servers] = pick(manifests, "StatefulSet");
      for (const service of pick(manifests, "Service")) {
        const wanted = Object.entries(service.spec?.selector ?? {});
        const isSelected = (one: Manifest | undefined): boolean =>
          wanted.every(([label, value]) => one?.spec?.template?.metadata.labels[label] === value);
        expect([isSelected(servers), isSelected(set)]).toEqual([true, false]);
      }
    }
  });

  test("names no target port that shares its number, as an upgrade merges those and loses the name", () => {
    const manifests = render(ALL_PORTS);
    const { ports } = pick(manifests, "StatefulSet")[0].spec.template.spec.containers[0];
    const shared = ports.filter((one) =>
      ports.some((other) => other !== one && other.containerPort === one.containerPort),
    );
    const targets = pick(manifests, "Service").flatMap(({ spec }) => spec.ports.map(({ targetPort }) => targetPort));
    expect(shared).not.toEqual([]);
    expect(shared.filter(({ name }) => targets.includes(name))).toEqual([]);
  });

  test("routes every Service port to a container port that the network policy opens", () => {
    const manifests = render([...ALL_PORTS, "service.type=LoadBalancer"]);
    const services = pick(manifests, "Service").map(({ spec }) => spec);
    const { ports } = pick(manifests, "StatefulSet")[0].spec.template.spec.containers[0];
    const open = pick(manifests, "NetworkPolicy")[0].spec.ingress.flatMap((rule) => rule.ports);
    const targets = services
      .flatMap((service) => service.ports)
      .map(({ targetPort, protocol = "TCP" }) => {
        const port = ports.find(
          (one) => [one.name, one.containerPort].includes(targetPort) && (one.protocol ?? "TCP") === protocol,
        );
        return `${port?.containerPort}/${protocol}`;
      });
    expect(new Set(targets)).toEqual(new Set(open.map(({ port, protocol = "TCP" }) => `${port}/${protocol}`)));
    expect(new Set(targets)).toEqual(new Set(["7000/TCP", "8888/TCP", "8600/UDP", "8600/TCP", "2379/TCP"]));
    expect(services.filter(({ type }) => type === "LoadBalancer")).toHaveLength(1);
    expect(environmentOf(manifests, pick(manifests, "StatefulSet")[0])).toMatchObject({
      KONSUL_ETCD_PORT: "2379",
      KONSUL_CHECKS_ALLOW: "10.0.0.0/8,fd00::/8",
    });
  });

  test("keeps variables that Kubernetes makes of services away from the agent", () => {
    expect(pick(render([]), "StatefulSet")[0]?.spec?.template?.spec.enableServiceLinks).toBe(false);
  });

  test("opens no way from outside unless one is asked for", () => {
    const typeOf = (values: readonly string[]): unknown =>
      pick(render(values), "Service").find(({ spec }) => spec?.publishNotReadyAddresses !== true)?.spec?.type;
    expect(typeOf([])).toBe("ClusterIP");
    expect(typeOf(["service.type=LoadBalancer"])).toBe("LoadBalancer");
  });

  test("lets a cluster form: all pods at once, known to each other before they are ready", () => {
    const manifests = render([]);
    expect(pick(manifests, "StatefulSet")[0]?.spec?.podManagementPolicy).toBe("Parallel");
    expect(pick(manifests, "Service")[0]?.spec?.publishNotReadyAddresses).toBe(true);
  });

  test("has an init container that says in words what is missing", () => {
    const folder = mkdtempSync(join(tmpdir(), "konsul-init-"));
    const [set] = pick(render([]), "StatefulSet");
    const script = (set?.spec?.template?.spec.initContainers[0].args[0] ?? "").replaceAll(
      "/data",
      join(folder, "data"),
    );
    const prepare = (more: Readonly<Record<string, string>>): readonly [code: number, said: string] => {
      const env = { PATH: process.env["PATH"] ?? "", KONSUL_RAFT_JOIN_TOKEN_FILE: join(folder, "token"), ...more };
      const child = Bun.spawnSync(["sh", "-c", script], { env, stderr: "pipe" });
      return [child.exitCode, child.stderr.toString()];
    };
    try {
      mkdirSync(join(folder, "data"));
      writeFileSync(join(folder, "token"), "");
      expect(prepare({})).toEqual([1, "the join token secret is empty or lacks the key in joinToken.key\n"]);
      writeFileSync(join(folder, "token"), "token");
      expect(prepare({})).toEqual([0, ""]);
      expect(statSync(join(folder, "data", "konsul")).mode & 0o777).toBe(0o700);
      const file = join(folder, "tls.crt");
      for (const name of ["KONSUL_RAFT_TLS_CA_FILE", "KONSUL_TLS_CA_FILE", "KONSUL_TLS_CERT_FILE"]) {
        expect(prepare({ [name]: file })).toEqual([1, `${file} is missing or empty: check the TLS secret\n`]);
      }
      writeFileSync(file, "certificate");
      expect(prepare({ KONSUL_TLS_CERT_FILE: file })).toEqual([0, ""]);
      // A volume that is none.
      rmSync(join(folder, "data"), { recursive: true });
      writeFileSync(join(folder, "data"), "");
      expect(prepare({})).toEqual([1, expect.stringContaining("is not writable by user")]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test("is one job to Prometheus whose name begins with konsul, whatever the release is called", () => {
    const [monitor] = pick(render(["serviceMonitor.enabled=true"]), "ServiceMonitor");
    const [{ relabelings }] = monitor?.spec?.endpoints ?? [{ relabelings: [] }];
    expect(relabelings).toEqual([{ targetLabel: "job", replacement: "konsul-ns-k" }]);
  });

  test("refuses values that make no sense, and says which", () => {
    for (const [value, why] of [
      ["image.repository=", "image.repository"],
      ["replicas=4", "replicas"],
      ["replica=3", "replica"],
      ["tls.peers.enabled=true", "secret"],
      ["service.type=Ingress", "type"],
      ["updateStrategy=Recreate", "updateStrategy"],
      ["extraEnvironment.NO-NAME=x", "NO-NAME"],
      ["fullnameOverride=Konsul", "fullnameOverride"],
      ["persistence.size=many", "size"],
      ["podMonitor.enabled=true", "serviceMonitor.enabled"],
      ["scaleDown.enabled=true", "scaleDown.tokenSecret.name"],
      ["agents.enabled=true", "agents.joinTokenSecret.name"],
      ["tls.api.requireClientCertificate=true", "enabled"],
      [AGENTS_WITH_CERTIFICATES.slice(0, -1).join(","), "agents.apiTlsSecret"],
      ["dns.enabled=true", "KONSUL_DNS_PERMISSIONS"],
      ["checks.allow={everything}", "allow"],
      ["checks.allow={10.0.0.0/8},extraEnvironment.KONSUL_CHECKS_ALLOW=10.0.0.0/8", "conflicts with checks.allow"],
      ["etcd.enabled=true,extraEnvironment.KONSUL_ETCD_PORT=x", "conflicts with etcd.enabled"],
      ["extraEnvironment.KONSUL_TLS_CLIENT_AUTH=require", "tls.api.requireClientCertificate"],
    ] as const) {
      const { code, problems } = run(["template", "k", CHART, ...flagsOf([value])]);
      expect([value, code === 0]).toEqual([value, false]);
      expect(problems).toContain(why);
    }
  });

  test("has the alert rules of monitoring", () => {
    expect(pick(render(["prometheusRule.enabled=true"]), "PrometheusRule")[0]?.spec?.groups).toBeDefined();
  });

  test("lets a pod answer while services still send to it, and ends it after the agent gives up by itself", () => {
    const [pod] = pick(render([]), "StatefulSet");
    const [sleep, waited] = pod?.spec?.template?.spec.containers[0].lifecycle.preStop.exec.command ?? [];
    expect([sleep, Number(waited) >= 3]).toEqual(["sleep", true]);
    const loaded = loadConfig({ flags: new Map(), environment: {} });
    const seconds = Number(
      /^terminationGracePeriodSeconds: (\d+)$/m.exec(readFileSync(join(CHART, "values.yaml"), "utf8"))?.[1],
    );
    const agentMs = loaded.ok ? loaded.value.limits.shutdownTimeoutMs : Infinity;
    expect((seconds - Number(waited)) * 1000).toBeGreaterThan(agentMs);
  });
});
