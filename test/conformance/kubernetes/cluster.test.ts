// A real Kubernetes control plane on three servers. It prints CPU times, and with `ETCD` set those of that etcd too.
import { afterEach, expect, test } from "bun:test";
import { cpuOf } from "../../bench/cpu.ts";
import { konsul } from "../../cli/command.ts";
import { cleanUp } from "../../e2e/agent-process.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { startControlPlane, type ControlPlane } from "./control-plane.ts";
import { CLIENT, MANAGEMENT_TOKEN, restart, startEtcd, startKonsul, type Store } from "./stores.ts";

afterEach(cleanUp);

const NEEDS = ["--long", "linux", "kube-apiserver", "kube-controller-manager"];
const ETCD = process.env["ETCD"];
const TIMEOUT_MS = 900_000;
const REST_MS = 60_000;
const IN = "/api/v1/namespaces/default";

const configMap = (name: string) => ({ metadata: { name }, data: { text: "x".repeat(1000) } });
const inParallel = async (count: number, work: (at: number) => Promise<unknown>) =>
  Promise.all(Array.from({ length: count }, async (_, at) => work(at)));

async function createObjects({ call, watch }: ControlPlane, prefix: string): Promise<void> {
  const added = await watch(`${IN}/configmaps`);
  await inParallel(16, async (client) => {
    for (let at = 0; at < 250; at += 1) await call("POST", `${IN}/configmaps`, configMap(`${prefix}-${client}-${at}`));
  });
  await until("the watch has all objects", () => [...added].filter((name) => name.startsWith(prefix)).length, {
    equals: 4000,
  });
}

async function runWorkload(plane: ControlPlane): Promise<void> {
  const { call, send } = plane;
  await createObjects(plane, "object");

  const data = { key: Buffer.alloc(1024 * 1024, 7).toBase64() };
  await call("POST", `${IN}/secrets`, { metadata: { name: "large" }, data });
  expect((await call("GET", `${IN}/secrets/large`)).data.key === data.key).toBe(true);

  // Events have leases, and no watch cache: each list reaches the store.
  const [events, annotations] = ["/api/v1/namespaces/kube-public/events", { padding: "x".repeat(100_000) }];
  for (let at = 0; at < 120; at += 1)
    await call("POST", events, {
      metadata: { name: `event-${at}`, annotations },
      involvedObject: { namespace: "kube-public" },
    });
  const { resourceVersion } = (await call("GET", `${events}?limit=1`)).metadata;
  await inParallel(8, async (client) => {
    if (client < 6) for (let at = 0; at < 2; at += 1) expect((await call("GET", events)).items).toHaveLength(120);
    else for (let at = 0; at < 20; at += 1) await call("POST", `${IN}/configmaps`, configMap(`beside-${client}-${at}`));
  });

  const labels = { app: "web" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "web", image: "web" }] } };
  const spec = { replicas: 30, selector: { matchLabels: labels }, template };
  await call("POST", "/apis/apps/v1/namespaces/default/deployments", { metadata: { name: "web" }, spec });
  await until("the controllers have created the pods", async () => (await call("GET", `${IN}/pods`)).items.length, {
    equals: 30,
    everyMs: 1000,
  });

  const old = `${events}?limit=1&resourceVersion=${resourceVersion}&resourceVersionMatch=Exact`;
  await until("the old revision is compacted", async () => (await send("GET", old)).status, {
    equals: 410,
    everyMs: 1000,
  });
}

async function measure(name: string, store: Store): Promise<ControlPlane> {
  const cpu = (): number => store.pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const before = cpu();
    const result = await work();
    console.log(`${name}, CPU time of three servers for ${what}: ${(cpu() - before).toFixed(2)} s`);
    return result;
  };
  const plane = await timed("the start", async () => startControlPlane(store));
  await timed("the workload", async () => runWorkload(plane));
  // By now the runtime has compiled what the workload needs.
  await timed("4,000 more objects", async () => createObjects(plane, "more"));
  await timed("a minute at rest", async () => Bun.sleep(REST_MS));
  return plane;
}

/** Two clients write during the disruption, and until 20 more writes have succeeded. */
async function writeDuring({ send }: ControlPlane, prefix: string, disrupt: () => Promise<void>) {
  const [written, failures, done] = [[], [], new AbortController()];
  const writers = inParallel(2, async (client) => {
    for (let at = 0; !done.signal.aborted; at += 1) {
      const name = `${prefix}-${client}-${at}`;
      const response = await send("POST", `${IN}/configmaps`, configMap(name));
      const text = await response.text();
      if (response.ok) written.push(name);
      else failures.push(text);
    }
  });
  await until("writes succeed", () => written.length > 20);
  await disrupt();
  const count = written.length;
  await until("writes succeed again", () => written.length > count + 20);
  done.abort();
  await writers;
  console.log(`${prefix}: ${failures.length} of ${written.length + failures.length} writes failed`);
  return { written, failures };
}

test.if(requires(...NEEDS))(
  "Kubernetes works on Konsul, through a rolling restart and the loss of the leader",
  async () => {
    const store = await startKonsul();
    const plane = await measure("Konsul", store);
    const added = await plane.watch(`${IN}/configmaps`);
    const rolling = await writeDuring(plane, "rolling-restart", async () => {
      const leader = await store.leaderAt();
      for (const at of [leader + 1, leader + 2, leader]) await restart(store, at % 3);
    });
    expect(rolling.failures).toEqual([]);
    const killed = await writeDuring(plane, "leader-killed", async () => store.kill(await store.leaderAt()));
    const missed = () => [...rolling.written, ...killed.written].filter((name) => !added.has(name)).length;
    await until("one watch has seen every acknowledged write", missed, { equals: 0 });
  },
  TIMEOUT_MS,
);

test.if(requires(...NEEDS, ["ETCD", ETCD !== undefined]))(
  "the same workload runs on etcd, and its objects migrate to Konsul",
  async () => {
    const old = await startEtcd(ETCD);
    const { call } = await measure("etcd", old);
    const before = (await call("GET", `${IN}/secrets/large`)).metadata;
    const store = await startKonsul();
    const environment = {
      ETCDCTL_CACERT: "konsul-ca.pem",
      ETCDCTL_CERT: `${CLIENT}.pem`,
      ETCDCTL_KEY: `${CLIENT}-key.pem`,
      KONSUL_TOKEN: MANAGEMENT_TOKEN,
    };
    const migrated = await konsul(["migrate", "--from-etcd", old.endpoints[0]], {
      url: await store.leader(),
      cwd: old.folder,
      environment,
    });
    expect(migrated).toMatchObject({ code: 0, problems: expect.not.stringContaining("Revisions") });
    const plane = await startControlPlane(store);
    const after = (await plane.call("GET", `${IN}/secrets/large`)).metadata;
    expect([after.uid, Number(after.resourceVersion) > Number(before.resourceVersion)]).toEqual([before.uid, true]);
    expect((await plane.call("GET", `${IN}/configmaps`)).items.length).toBeGreaterThan(8000);
  },
  TIMEOUT_MS,
);
