// The Helm chart on a real Kubernetes, with the commands of the manual. See scripts/test-kubernetes.
import { createPublicKey } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { adminOf } from "../containers.ts";
import { RELEASES } from "../released-build.ts";
import { IMAGE, KUBECONFIG, PREVIOUS_IMAGE, RELEASED_IMAGE, TOP } from "./namespace.ts";
import { Release, RESTRICTED_POD, ROLLED_OUT, SLOWLY, SMALL, TIMEOUTS, UPGRADE } from "./release.ts";

const IS_RUN = requires(["a run by scripts/test-kubernetes", KUBECONFIG !== undefined]);
const SCENARIO_MS_MAX = 30 * 60_000;
const SERVERS = "-l app.kubernetes.io/name=konsul,app.kubernetes.io/instance=konsul";
const WITHOUT_AGENTS = { agents: { enabled: false } };

/** The script finds the scenarios by the word before the colon. */
function scenario(name: string, run: (release: Release) => Promise<void>): void {
  const inNamespace = async () => {
    const release = new Release(name.split(":")[0]);
    try {
      await release.sh(`kubectl create namespace ${release.name}`);
      await run(release);
    } catch (cause) {
      console.error(`The state of ${release.name}:\n${await release.describe()}`);
      throw cause;
    } finally {
      await release.remove();
    }
  };
  // Beside other scenarios, pods restart so slowly that the cached names have expired anyway.
  (name.startsWith("restart:") ? test.serial : test.concurrent).if(IS_RUN)(name, inNamespace, SCENARIO_MS_MAX);
}

async function untilCrashed(release: Release, pod: string): Promise<void> {
  const restarts = async () =>
    (await release.attempt(`kubectl get pod ${pod} -o jsonpath='{.status.containerStatuses[0].restartCount}'`)).out;
  await until(`${pod} has crashed`, restarts, { ...SLOWLY, is: (count) => Number(count) > 0 });
}

/** Deletes servers, whose pods then stay away until the returned function is called. */
async function stopServers(release: Release, pods: string): Promise<() => Promise<unknown>> {
  await release.sh(`kubectl create quota no-pods --hard=pods=0
    kubectl wait quota/no-pods --for=jsonpath='{.status.hard.pods}'=0
    kubectl delete pod ${pods}`);
  // The change of the StatefulSet ends its controller's backoff.
  return async () =>
    release.sh("kubectl delete quota no-pods; kubectl annotate statefulset konsul --overwrite at=$SECONDS-$RANDOM");
}

scenario("upgrade: a release of 1.0.0 keeps its volumes and services, also in a rollback", async (release) => {
  const { commit } = RELEASES[0];
  await release.sh(`mkdir old; git -C '${TOP}' archive ${commit} deploy/helm | tar -x -C old`);
  const install = release.block("reference/kubernetes.md", "install").replace("deploy/helm", "old/deploy/helm");
  const { repository, tag } = PREVIOUS_IMAGE;
  await release.install(
    { image: { repository, tag }, agents: release.agents, dns: { enabled: true }, extraEnvironment: TIMEOUTS },
    install,
  );
  await release.registerService({ Name: "db", Port: 5432 });
  const volumes = "kubectl get pvc -o jsonpath='{.items[*].metadata.uid}'";
  const before = await release.sh(volumes);

  // The new chart with the old image, and without its own defaults.
  await release.sh(`helm upgrade konsul deploy/helm/konsul --reuse-values; ${ROLLED_OUT}`);
  await release.expectService("db");
  await release.register();
  await release.sh(
    release
      .block("reference/kubernetes.md", "upgrade")
      .replace("--set", `--set image.repository=${IMAGE.repository} --set`),
  );
  await release.expectService("db");
  await release.expectRegistered();
  await release.expectNoFailedWrite();

  // A rollback runs the job of 1.0.0, which takes the cached address of the last restarted pod for an outage.
  await Bun.sleep(30_000);
  await release.sh(`helm rollback konsul 1; ${ROLLED_OUT}`);
  await release.expectService("db");
  await release.expectNoLostWrite();
  expect(await release.sh(volumes)).toBe(before);
});

/** Upgrades from the chart of the last release, and rolls back. */
async function upgradeAndRollBack(release: Release, install: (image: object) => Promise<void>): Promise<void> {
  await release.sh(`mkdir old; git -C '${TOP}' archive ${RELEASES.at(-1).commit} deploy/helm | tar -x -C old`);
  await install({ ...RELEASED_IMAGE, name: undefined });
  await release.sh(`${UPGRADE} --set image.repository=${IMAGE.repository},image.tag=${IMAGE.tag}; ${ROLLED_OUT}`);
  expect(await release.konsul("cluster autopilot get")).toMatch(/min_quorum +7/);
  await release.expectNoFailedWrite();
  await release.sh(`helm rollback konsul 1; ${ROLLED_OUT}; helm test konsul`);
  await release.expectNoFailedWrite();
}

scenario("released-plain: the last release's chart with its defaults is upgraded and rolled back", async (release) => {
  await upgradeAndRollBack(release, async (image) => release.installPlain({ image }, "old/deploy/helm/konsul"));
});

scenario("released-init: the last release's chart with init.secret is upgraded and rolled back", async (release) => {
  const script = release.block("reference/kubernetes.md", "install").replace("deploy/helm", "old/deploy/helm");
  await upgradeAndRollBack(release, async (image) => {
    await release.install({ image }, script);
    await release.register();
  });
  await release.expectRegistered();
});

scenario("rotation: services and writes survive new credentials", async (release) => {
  await release.install();
  await release.register();
  await release.sh(release.block("reference/kubernetes.md", "rotate"));
  Object.assign(release.variables, adminOf(join(release.folder, "prod-2")));
  await release.sh("helm test konsul");
  await release.expectRegistered();
  await release.expectNoFailedWrite();
  const findings = async () => JSON.parse(await release.konsul("cluster status --json")).security;
  await until("the rotation is finished", findings, { ...SLOWLY, equals: [] });
});

scenario("rollback: a bad value stops at one pod, and no command loses the quorum", async (release) => {
  await release.install({ replicas: 1 });
  await release.register();
  await release.sh(`${UPGRADE} --set replicas=3; ${ROLLED_OUT}`);
  await release.konsul("cluster wait --voters 3");
  expect(await release.refusal(`${UPGRADE} --set replicas=1`)).toContain(
    "must leave the cluster first: konsul-1, konsul-2",
  );
  expect(await release.refusal(`${UPGRADE} --set fullnameOverride=other`)).toContain("the servers are named konsul");
  expect(await release.refusal(`${UPGRADE} --set agents.enabled=false`)).toContain("would leave discovery");
  await release.refusal("helm rollback konsul 1");
  const jobLog = "kubectl logs $(kubectl get jobs -o name | grep scale-down)";
  expect(await release.sh(jobLog)).toContain("konsul-2 must leave the cluster first");
  // Helm considers a refused rollback to be in progress.
  await release.sh(`helm rollback konsul 2; ${ROLLED_OUT}`);

  const resume = await stopServers(release, "konsul-0");
  // While no server is ready, as in an election, the chart allows any restart.
  await release.untilWritten();
  await release.sh(`kubectl wait --for=condition=Ready pod/konsul-1 pod/konsul-2 --timeout=5m
    kubectl wait statefulset/konsul --for=jsonpath='{.status.readyReplicas}'=2 --timeout=5m`);
  expect(await release.refusal(`${UPGRADE} --set podLabels.a=b`)).toContain(
    "would restart konsul-2, which the quorum needs",
  );
  await resume();
  await release.sh(ROLLED_OUT);

  const before = await release.podIds();
  await release.sh(`${UPGRADE} --set extraEnvironment.KONSUL_LOG_LEVEL=verbose`);
  await untilCrashed(release, "konsul-2");
  await release.expectNoFailedWrite();
  // Kubernetes would give konsul-1, the highest old pod, the new values.
  await release.sh("kubectl delete pod konsul-0");
  await release.expectNoLostWrite();
  await release.sh(`helm rollback konsul 2; ${ROLLED_OUT}`);
  await release.konsul("cluster wait --voters 3");
  expect((await release.podIds())["konsul-1"]).toBe(before["konsul-1"]);
  await release.expectNoLostWrite();
  await release.expectRegistered();
});

scenario(
  "guards: a rollback may undo a scale-up that never started, and nothing that the cluster needs",
  async (release) => {
    await release.install({ agents: { ...release.agents, enabled: false }, readinessDelaySeconds: 0 });
    await release.sh(`${UPGRADE} --set agents.enabled=true; ${ROLLED_OUT}`);
    await release.sh(`${UPGRADE} --set podLabels.a=b; ${ROLLED_OUT}`);
    await release.register();
    const objection = async (revision: number) => {
      await release.refusal(`helm rollback konsul ${revision}`);
      const log = await release.sh("kubectl logs $(kubectl get jobs -o name | grep scale-down)");
      await release.sh("kubectl delete jobs --all --cascade=foreground; helm rollback konsul 3");
      return log;
    };
    expect(await objection(1)).toContain("would leave discovery");
    await release.sh(`kubectl create quota three --hard=persistentvolumeclaims=3
    kubectl wait quota/three --for=jsonpath='{.status.used.persistentvolumeclaims}'=3
    ${UPGRADE} --set replicas=5; helm rollback konsul 3`);
    // Without its claim, the pod stays away, while the job can still run.
    await release.sh(`kubectl create quota no-claims --hard=persistentvolumeclaims=2
    kubectl wait quota/no-claims --for=jsonpath='{.status.hard.persistentvolumeclaims}'=2
    kubectl delete pvc data-konsul-0 --wait=false; kubectl delete pod konsul-0`);
    await release.untilWritten();
    expect(await objection(2)).toContain("would restart konsul-2, which the quorum needs");
    await release.expectNoLostWrite();
    await release.expectRegistered();
  },
);

scenario("install: without konsul init, in a strict namespace, and through an outage", async (release) => {
  await release.restrict();
  // As OpenShift assigns them: a user that the image does not know.
  const podSecurityContext = { runAsUser: 54321, runAsGroup: 0, fsGroup: 54321 };
  const extraEnvironment = {
    ...SMALL.extraEnvironment,
    KONSUL_DNS_PERMISSIONS: "all",
    NOTE: "$(KONSUL_RAFT_NODE_ID)$$",
  };
  release.write("values.yaml", { ...SMALL, podSecurityContext, extraEnvironment, dns: { enabled: true } });
  const out = await release.sh(
    release.block("reference/kubernetes.md", "install-plain").replace("--set", "-f values.yaml --set"),
  );
  release.variables["KONSUL_TOKEN"] = out.split("\n").at(-1);
  await release.startApplication("http");
  await release.sh(`helm test konsul
    kubectl create secret generic konsul-admin --from-literal=token="$KONSUL_TOKEN"
    ${UPGRADE} --set scaleDown.enabled=true --set scaleDown.tokenSecret.name=konsul-admin`);
  expect(await release.sh("kubectl exec konsul-0 -c konsul -- printenv NOTE")).toBe(extraEnvironment.NOTE);
  const untilResolved = async (service: string) => {
    const question = { name: "konsul-0.node.consul", server: (await release.get(`service ${service}`)).spec.clusterIP };
    const equals = [{ address: (await release.get("pod konsul-0")).status.podIP, ttl: 0 }];
    await until(`${service} answers`, async () => release.ask("resolve", question), { ...SLOWLY, equals });
  };
  await untilResolved("konsul-dns-ready");

  const resume = await stopServers(release, "konsul-1 konsul-2");
  await release.sh("kubectl wait --for=condition=Ready=false pod/konsul-0 --timeout=5m");
  const api = async () => (await release.ask("call", { path: "/health/live" })).status;
  await until("the API's Service has no server", api, { ...SLOWLY, equals: 0 });
  await untilResolved("konsul-dns");
  expect(await release.konsul("kv get writes/2 --stale")).toBe("1");
  await resume();
  await release.sh(ROLLED_OUT);

  // All servers get a bad value. It can be corrected, although the scale-down job is on.
  const replaceAll = `kubectl delete pod ${SERVERS}`;
  await release.sh(`${UPGRADE} --set extraEnvironment.KONSUL_LOG_LEVEL=verbose; ${replaceAll}`);
  for (const at of [0, 1, 2]) await untilCrashed(release, `konsul-${at}`);
  await release.refusal("helm test konsul");
  expect(await release.refusal(`${UPGRADE} --set replicas=1`)).toContain("cannot be lowered");
  await release.sh(`${UPGRADE} --set extraEnvironment.KONSUL_LOG_LEVEL=info; ${replaceAll}; ${ROLLED_OUT}`);
  await release.expectNoLostWrite();
});

scenario("acls: an open release gets them on its servers, and then on its client agents", async (release) => {
  await release.sh("kubectl create secret generic konsul-agents --from-literal=token=only-for-client-agents");
  const agents = { ...release.agents, joinTokenSecret: { name: "konsul-agents" } };
  const open = { acl: { enabled: false }, insecure: true, agents, image: { ...IMAGE, name: undefined } };
  release.write("values.yaml", { ...SMALL, ...open, checks: { allow: ["10.0.0.0/8"] } });
  await release.sh(`helm install konsul deploy/helm/konsul -f values.yaml; ${ROLLED_OUT}`);
  release.variables["KONSUL_TOKEN"] = "";
  await release.startApplication("http");
  await release.register();
  const agentPod = async () => (await release.get("pods -l app.kubernetes.io/name=konsul-agent")).items[0].metadata.uid;
  const before = await agentPod();
  const out = await release.sh(release.block("reference/kubernetes.md", "acls-allow"));
  await release.expectRegistered();
  await release.expectNoFailedWrite();
  expect(await agentPod()).toBe(before);

  release.variables["KONSUL_TOKEN"] = out.split("\n").at(-1);
  await release.sh("kubectl delete pod application");
  await release.startApplication("http");
  await release.register();
  await release.sh(release.block("reference/kubernetes.md", "acls-deny"));
  await release.expectRegistered();
  await release.expectNoFailedWrite();
  for (const pod of ["konsul-0", "daemonset/konsul-agent"])
    expect(await release.refusal(`kubectl exec ${pod} -c konsul -- konsul kv get writes/2`)).toContain("token");
  const stranger = "kubectl exec application -- env -u BUN_BE_BUN konsul kv get writes/2 --http-addr konsul:8888";
  expect(await release.refusal(stranger)).toContain("token");
});

scenario("scale: from 3 to 5 to 3 servers, by an upgrade and by a rollback, without a restart", async (release) => {
  await release.install();
  await release.register();
  const before = await release.podIds();
  await release.sh(release.block("reference/kubernetes.md", "scale-up"));
  await release.sh(release.block("reference/kubernetes.md", "scale-down"));
  await release.konsul("cluster wait --voters 3");
  const withThree = await release.revision();
  await release.sh(`${UPGRADE} --set replicas=5`);
  await release.konsul("cluster wait --voters 5");
  await release.sh(`helm rollback konsul ${withThree}; kubectl delete pvc data-konsul-4 data-konsul-3`);
  await release.konsul("cluster wait --voters 3");
  expect(await release.podIds()).toEqual(before);
  await release.expectNoLostWrite();
  await release.expectRegistered();
});

const SOON_DEAD = {
  readinessDelaySeconds: 0,
  extraEnvironment: { ...SMALL.extraEnvironment, KONSUL_AUTOPILOT_DEAD_SERVER_AFTER: "15s" },
};

/** Keeps a server away for much longer than `SOON_DEAD` allows. It must stay a member, and return with its data. */
async function maintain(release: Release, pod: string, voters: number): Promise<void> {
  const resume = await stopServers(release, pod);
  await Bun.sleep(50_000);
  expect(await release.konsul("cluster peers")).toContain(pod);
  await resume();
  await release.sh(ROLLED_OUT);
  await release.konsul(`cluster wait --voters ${voters}`);
  expect(await release.sh(`kubectl logs ${pod} -c prepare`)).toContain("continues with it");
}

scenario("return: after a scale-up, a server returns from maintenance, and over a kept claim", async (release) => {
  await release.installPlain({ ...SOON_DEAD, replicas: 1 });
  await release.sh(`kubectl create secret generic konsul-admin --from-literal=token="$KONSUL_TOKEN"
    ${UPGRADE} --set replicas=3,scaleDown.enabled=true,scaleDown.tokenSecret.name=konsul-admin; ${ROLLED_OUT}`);
  await release.konsul("cluster wait --voters 3");
  await maintain(release, "konsul-2", 3);

  await release.sh(`${UPGRADE} --set replicas=1; kubectl wait --for=delete pod/konsul-{1,2} --timeout=5m`);
  await release.konsul("cluster wait --voters 1");
  await release.sh(`helm rollback konsul 2; ${ROLLED_OUT}`);
  await release.konsul("cluster wait --voters 3");
  expect(await release.sh("kubectl logs konsul-1 -c prepare")).toContain("will join it again");

  // A restart of its container does not bring back a server that has left. A new pod does.
  await release.konsul("leave", "konsul-2");
  await untilCrashed(release, "konsul-2");
  const health = async () => (await release.attempt("kubectl exec konsul-2 -c konsul -- konsul health --ready")).out;
  await until("it stays out", health, { ...SLOWLY, is: (out) => out.includes("was removed from the cluster") });
  await release.sh(`kubectl delete pod konsul-2; ${ROLLED_OUT}`);
  await release.konsul("cluster wait --voters 3");
  expect(await release.sh("kubectl exec konsul-2 -c konsul -- ls /data/konsul | grep -c raft.removed-")).toBe("1");
  const status = async () => JSON.parse(await release.konsul("cluster status --json")).state;
  await until("the cluster is healthy", status, { ...SLOWLY, equals: "healthy" });
  await release.expectNoLostWrite();
});

scenario(
  "job: with HTTPS, surplus servers leave by themselves, and only while the others are ready",
  async (release) => {
    await release.install({ ...WITHOUT_AGENTS, ...SOON_DEAD });
    await release.sh(release.block("reference/kubernetes.md", "scale-up"));
    await maintain(release, "konsul-4", 5);
    // As Argo CD runs it, but without retries.
    const runJob = async () => {
      await release.sh(`kubectl delete jobs --all --cascade=foreground; helm get values konsul -o json > present.json
      helm template konsul deploy/helm/konsul -f present.json --set replicas=3 -s templates/scale-down.yaml |
        sed 's/backoffLimit: .*/backoffLimit: 0/' | kubectl create -f -`);
      const job = async () => (await release.get("jobs")).items[0];
      const { metadata, status } = await until("the job ends", job, {
        ...SLOWLY,
        is: (one) => one.status.succeeded > 0 || one.status.failed > 0,
      });
      return [status.succeeded > 0, await release.sh(`kubectl logs job/${metadata.name}`)];
    };
    // Without its claim, the pod stays away, while the job can still run.
    await release.sh(`kubectl create quota no-claims --hard=persistentvolumeclaims=4
    kubectl wait quota/no-claims --for=jsonpath='{.status.hard.persistentvolumeclaims}'=4
    kubectl delete pvc data-konsul-1 --wait=false; kubectl delete pod konsul-1`);
    expect(await runJob()).toEqual([false, expect.stringContaining("while konsul-1 is not ready")]);
    expect((await release.konsul("cluster peers")).match(/^konsul-\d/gm)).toHaveLength(5);

    await release.sh(
      `kubectl delete quota no-claims; kubectl annotate statefulset konsul --overwrite at=1; ${ROLLED_OUT}`,
    );
    await release.konsul("cluster wait --voters 5");
    // The job would take the cached address of the new pod for an outage.
    await Bun.sleep(30_000);
    expect(await runJob()).toEqual([true, expect.not.stringContaining("Cannot reach")]);
    await release.konsul("cluster wait --voters 3");
    await release.expectNoLostWrite();
  },
);

scenario("values: a removed, mistyped or replaced value is refused, corrected or reported", async (release) => {
  const service = { type: "LoadBalancer", annotations: { "example.com/type": "Internal" } };
  await release.sh("kubectl create secret generic konsul-agents --from-literal=token=only-for-client-agents");
  const agents = { ...release.agents, joinTokenSecret: { name: "konsul-agents" } };
  await release.installPlain({ replicas: 1, readinessDelaySeconds: 0, service, agents });
  expect(await release.refusal(`${UPGRADE} --set service.type=,service.annotations=null`)).toContain(
    'LoadBalancer with the annotations {"example.com/type":"Internal"}',
  );
  await release.sh(`${UPGRADE} --set service.type=ClusterIP,agents.extraEnvironment.KONSUL_HOST=0.0.0.0`);
  await release.sh(`${UPGRADE} --set service.type=`);
  expect((await release.get("service konsul")).spec.type).toBe("ClusterIP");

  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  await release.create({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backup" }, spec: claim });
  await release.sh(`kubectl create secret generic konsul-admin --from-literal=token="$KONSUL_TOKEN"
    ${UPGRADE} --set backup.enabled=true,backup.claim=mistyped,backup.tokenSecret.name=konsul-admin --set 'backup.schedule=* * * * *'`);
  const backups = async () => (await release.get("cronjob konsul-backup")).status;
  await until("a backup hangs", backups, { ...SLOWLY, is: ({ active }) => active !== undefined });
  await release.sh(`${UPGRADE} --set backup.claim=backup`);
  await until("a backup succeeds", backups, { ...SLOWLY, is: (status) => "lastSuccessfulTime" in status });

  const uninstall = async (name: string) => release.sh(`helm uninstall ${name} --cascade=foreground --wait`);
  await uninstall("konsul");
  await release.sh(`helm install other deploy/helm/konsul -f values.yaml --set agents.enabled=false,service.type=ClusterIP \
    --set fullnameOverride=konsul --take-ownership; ${ROLLED_OUT}`);
  await release.expectNoLostWrite();

  await uninstall("other");
  await release.sh(`kubectl create secret generic first --from-literal=token=${crypto.randomUUID()}
    helm install konsul deploy/helm/konsul -f values.yaml --set agents.enabled=false,service.type=ClusterIP \
      --set acl.initialTokenSecret.name=first --take-ownership; ${ROLLED_OUT}`);
  const status = async () => release.konsul("cluster status");
  await until("the status reports it", status, { ...SLOWLY, is: (out) => out.includes("with another token") });
});

scenario("volumes: the loss of one and of all, and a reinstall over them", async (release) => {
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  await release.create({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backup" }, spec: claim });
  const store = {
    extraVolumes: [{ name: "store", persistentVolumeClaim: { claimName: "backup" } }],
    extraVolumeMounts: [{ name: "store", mountPath: "/store" }],
  };
  await release.install(
    store,
    release.block("reference/kubernetes.md", "install").replace("--out", "--backup file:///store --out"),
  );
  await release.register();
  await release.sh(release.block("reference/recovery.md", "replace-volume"));
  await release.sh(ROLLED_OUT);
  await release.konsul("cluster wait --voters 3");
  await release.expectNoLostWrite();

  await release.sh("helm uninstall konsul --cascade=foreground --wait");
  const install = "helm install konsul deploy/helm/konsul -f values.yaml";
  expect(await release.refusal(`${install} --set replicas=1`)).toContain("data-konsul-1 is of a larger cluster");
  await release.sh(`${install}; ${ROLLED_OUT}`);
  await release.expectNoLostWrite();
  await release.expectRegistered();

  const backedUp = await release.untilWritten();
  await release.konsul("cluster wait --backup");
  await release.sh(
    `kubectl delete pvc data-konsul-{0,1,2} --wait=false; kubectl delete pod konsul-{0,1,2}; ${ROLLED_OUT}`,
  );
  await release.expectNoLostWrite(backedUp);
  await release.expectRegistered();
});

scenario("replacement: each server loses its pod and volume as soon as the last one is ready", async (release) => {
  await release.install({ ...WITHOUT_AGENTS, readinessDelaySeconds: 0 });
  // A younger cluster promotes at once.
  await Bun.sleep(60_000);
  for (const pod of ["konsul-2", "konsul-1", "konsul-0"])
    await release.sh(`kubectl delete pvc data-${pod} --wait=false; kubectl delete pod ${pod}
      kubectl wait --for=create pod/${pod} --timeout=5m; kubectl wait --for=condition=Ready pod/${pod} --timeout=5m`);
  await release.konsul("cluster wait --voters 3");
  await release.konsul("cluster wait");
  await release.expectNoLostWrite();
});

scenario("recovery: the runbook restores the quorum from one volume, in a strict namespace", async (release) => {
  await release.restrict();
  await release.install(WITHOUT_AGENTS);
  const replicated = await release.untilWritten();
  await release.konsul("cluster wait --ready", "konsul-1");
  await release.sh("kubectl delete pvc data-konsul-{0,2} --wait=false; kubectl delete pod konsul-{0,2}");
  await release.sh("kubectl wait --for=condition=Ready=false pod/konsul-1 --timeout=5m");
  const steps = ["recover-stop", "recover-inspect", "recover", "recover-start"];
  await release.sh(steps.map((step) => release.block("reference/recovery.md", step)).join("\n"));
  await release.konsul("cluster wait --voters 3");
  await release.expectNoLostWrite(replicated);
});

scenario("restart: no write fails in a rolling restart, although DNS caches the old addresses", async (release) => {
  await release.install(WITHOUT_AGENTS);
  const name = `konsul-0.konsul-peers.${release.name}.svc.cluster.local`;
  const ttl = async () => (await release.ask("resolve", { name }))[0]?.ttl;
  // Only a cache counts a TTL down.
  await until("the cluster's DNS caches names", ttl, { ...SLOWLY, is: (seconds) => seconds > 10 && seconds < 30 });
  // The worst order: the leader stops last, and leaves two servers that both have new addresses.
  if (!(await release.konsul("cluster leader")).includes("konsul-0"))
    await release.konsul("cluster transfer --to konsul-0");
  const before = await release.podIds();
  await release.sh(`kubectl rollout restart statefulset/konsul; ${ROLLED_OUT}`);
  expect((await release.podIds())["konsul-0"]).not.toBe(before["konsul-0"]);
  await release.expectNoFailedWrite();
  // A write can outlast a loss of the quorum. These two pods were running when the leader stopped.
  for (const pod of ["konsul-1", "konsul-2"]) {
    const log = await release.sh(`kubectl logs ${pod} -c konsul`);
    expect(log).toContain("Konsul starts");
    expect(log).not.toContain("the cluster has lost its quorum");
  }
});

scenario("login: the pod of the manual logs in with its service account", async (release) => {
  await release.install({ ...WITHOUT_AGENTS, replicas: 1 });
  const { issuer } = JSON.parse(await release.sh("kubectl get --raw /.well-known/openid-configuration"));
  const [key] = JSON.parse(await release.sh("kubectl get --raw /openid/v1/jwks")).keys;
  // With the key itself, the test needs no role outside of its namespace.
  const pem = createPublicKey({ key, format: "jwk" }).export({ type: "spki", format: "pem" });
  release.write("method.json", { jwt_validation_pub_keys: [pem], bound_issuer: issuer, bound_audiences: ["konsul"] });
  await release.sh(`kubectl exec -i konsul-0 -c konsul -- konsul acl auth-method set kubernetes --type jwt --config - --token "$KONSUL_TOKEN" < method.json
    kubectl create serviceaccount web
    ${release.block("reference/login.md", "kubernetes-ca")}`);
  const binding = "--bind-type templated-policy --bind-name konsul/key-prefix --bind-variable apps/shop/web";
  await release.konsul(`acl binding-rule create --method kubernetes ${binding}`);
  const pod = Bun.YAML.parse(release.block("reference/login.md", "pod.yaml"));
  const command = ["sh", "-ec", release.block("reference/login.md", "kubernetes-job")];
  Object.assign(pod.spec, { restartPolicy: "Never", securityContext: RESTRICTED_POD });
  Object.assign(pod.spec.containers[0], { image: IMAGE.name, command });
  pod.spec.containers[0].env.push({ name: "HOME", value: "/tmp" });
  await release.create(pod);
  const phase = async () => (await release.get("pod web")).status.phase;
  expect(await until("the pod ends", phase, { ...SLOWLY, is: (now) => /Succeeded|Failed/.test(now) })).toBe(
    "Succeeded",
  );
  expect(await release.konsul("kv get apps/shop/web/colour --consistent")).toBe("blue");
});
