// Each problem that one agent finds is in the status at another server, and makes one alert of its level.
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { MACHINE_PROBLEMS, OwnProblems } from "../../src/agent/client/own-problems.ts";
import { PROBLEMS } from "../../src/app/index.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents } from "./agent.ts";
import { expectAlerts, seriesOf } from "./promtool.ts";

const DAY_MS = 86_400_000;

/** An object with some other properties. Its methods still run on the object itself. */
const changed = (target, properties) =>
  new Proxy(target, {
    get: (_, name) => {
      const value = name in properties ? properties[name] : target[name];
      return typeof value === "function" ? value.bind(target) : value;
    },
  });

/** For each kind that a server announces: its level, and what a server with that problem knows. */
const CASES: Record<string, [string, (context, status) => object]> = {
  acl_unset: ["warning", () => ({ refusesSecuredData: true })],
  audit_failing: ["warning", () => ({ auditProblem: () => "the disk is full" })],
  certificate_ends: [
    "critical",
    () => ({
      certificateEnds: () =>
        [DAY_MS / 2, 6 * DAY_MS].map((leftMs, at) => ({
          use: ["peer", "http"][at],
          ends: [{ subject: "CN=a", at: Date.now() + leftMs }],
        })),
    }),
  ],
  checks_not_run: ["warning", () => ({ unrunChecks: () => ({ count: 1, reason: "checks.allow is empty" }) })],
  data_differs: [
    "critical",
    (_, { core }) => ({
      comparison: { differences: () => [{ key: core.leader }], resultOf: () => "unavailable" },
    }),
  ],
  disk_space: [
    "warning",
    ({ insight }) => ({ insight: changed(insight, { space: { freeBytes: 3e7, sizeBytes: 1e10 } }) }),
  ],
  initial_token_unused: [
    "warning",
    ({ access }) => ({ access: changed(access, { initialManagementTokenHash: `sha256:${"0".repeat(64)}` }) }),
  ],
  reload_rejected: ["warning", () => ({ isReloadRejected: () => true })],
  server_behind: ["warning", ({ replica }) => ({ replica: changed(replica, { isBehind: () => true }) })],
  state_full: ["critical", ({ replica }) => ({ replica: changed(replica, { memory: { isShort: true } }) })],
  watches_full: [
    "warning",
    ({ replica }) => ({
      replica: changed(replica, { querySlots: { count: 9, limit: 10, mostRejected: () => undefined } }),
    }),
  ],
};
/** A server with this problem is no member yet, so it has nobody to tell. */
const UNANNOUNCED = "server_unreached";
const ANNOUNCED = PROBLEMS.filter(({ kind, concerns }) => concerns === "self" && kind !== UNANNOUNCED);

let cluster, machines, admin;
beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  admin = { "x-konsul-token": cluster.token };
  machines = await Promise.all(["a", "b"].map(async (name) => startMachine(cluster.peers, { "raft.node_name": name })));
});
afterAll(stopAgents);

async function itemsOf(kind: string) {
  const { items } = (await cluster.followers[1].call("GET /cluster/attention", undefined, admin)).body;
  return items.filter((item) => item.kind === kind);
}

async function scrape(agents) {
  const texts = await Promise.all(agents.map(async (one) => (await one.call("GET /metrics", undefined, admin)).text));
  return texts.flatMap((text, at) => seriesOf(text, `agent-${at}`));
}

/** Waits until the series of these agents have exactly these kinds of problems, as some are counted after a delay. */
async function scrapeWith(agents, kinds: string[]) {
  const kindsIn = (all) => [
    ...new Set(all.flatMap(({ series }) => /_problems\{.*kind="(\w+)"/.exec(series)?.[1] ?? [])),
  ];
  return until("the metrics have the problems", async () => scrape(agents), {
    is: (all) => Bun.deepEquals(kindsIn(all), kinds),
  });
}

test("every kind that a server announces has a case", () => {
  expect(ANNOUNCED.map(({ kind }) => kind).toSorted()).toEqual(Object.keys(CASES));
});

test.if(requires("promtool")).each(ANNOUNCED)("a follower's $kind", async (entry) => {
  const { kind, find } = entry;
  const [level, factsOf] = CASES[kind];
  const [follower, other] = cluster.followers;
  const { self } = follower.replica().status();
  using _ = spyOn(entry, "find").mockImplementation((context, status) =>
    find(status.self === self ? changed(context, factsOf(context, status)) : context, status),
  );
  const [item] = await until("the status has it", async () => itemsOf(kind), { is: (items) => items.length > 0 });
  expect(item).toMatchObject({ level, subject: { server: self.split("~")[0] } });
  // The CLI prints no subject.
  expect(item.title).toContain(item.subject.server);
  const all = [cluster.leader, follower, other];
  // The leader's own series must suffice.
  await scrapeWith([cluster.leader], [kind]);
  const series = await scrapeWith(all, [kind]);
  const ofLeader = series.filter((one) => !one.series.startsWith("konsul_problems") || one.series.includes("agent-0"));
  await expectAlerts([
    { name: "all report it", series, severities: [level] },
    { name: "the leader reports it", series: ofLeader, severities: [level] },
  ]);
});

test("a full disk is one item, while its server still announces that space is low", async () => {
  const { self } = cluster.followers[0].replica().status();
  const entryOf = (kind: string) => PROBLEMS.find((entry) => entry.kind === kind);
  const finding = { level: "warning", server: self.split("~")[0], title: "The disk", text: "Free space" };
  using low = spyOn(entryOf("disk_space"), "find");
  low.mockImplementation((context, status) => (status.self === self ? [finding] : []));
  await until("the space is low", async () => (await itemsOf("disk_space")).length, { equals: 1 });
  using _ = spyOn(entryOf("disk_full"), "find").mockReturnValue([finding]);
  expect([await itemsOf("disk_space"), (await itemsOf("disk_full")).length]).toEqual([[], 1]);
});

test.if(requires("promtool")).each([...MACHINE_PROBLEMS])("%s of two client agents", async (kind) => {
  const set = Reflect.get(OwnProblems.prototype, "set");
  const seen = new Set<OwnProblems>();
  const spy = spyOn(OwnProblems.prototype, "set").mockImplementation(function (this: OwnProblems) {
    seen.add(this);
    set.call(this, kind, "The cause");
  });
  using cleanUp = new DisposableStack();
  cleanUp.defer(() => {
    spy.mockRestore();
    for (const one of seen) one.set(kind, "");
  });
  await until("the status has one item for both", async () => itemsOf(kind), {
    is: ([item, ...others]) => item?.level === "warning" && item.title.startsWith("2 machines") && others.length === 0,
  });
  const series = await scrapeWith([...cluster.nodes, ...machines], [kind]);
  await expectAlerts([{ name: kind, series, severities: ["warning"] }]);
});

test.if(requires("promtool"))(
  "a healthy cluster fires nothing, and each other kind one alert of its level",
  async () => {
    const healthy = await scrapeWith([cluster.leader, ...cluster.followers, ...machines], []);
    /** These kinds are left to an alert that reads another metric. */
    const withEffect = {
      quorum_lost: (one) => (one.series.startsWith("konsul_raft_has_leader") ? { ...one, values: "0x20" } : one),
    };
    const cases = PROBLEMS.filter(({ concerns, kind }) => concerns !== "self" || kind === UNANNOUNCED).map(
      ({ kind, concerns }) => {
        const isCritical = /^(?:quorum|data|state|disk)_|^server_(?:gone|distrusted|stalled)/.test(kind);
        const level = isCritical ? "critical" : "warning";
        const line = `konsul_problems{kind="${kind}",level="${level}",server="${concerns === "cluster" ? "" : "x"}"} 1`;
        const problems = ["agent-0", "agent-1"].map((instance) => seriesOf(line, instance)[1]);
        return {
          name: kind,
          series: [...healthy.map(withEffect[kind] ?? ((one) => one)), ...problems],
          severities: [level],
        };
      },
    );
    const withoutLeader = healthy.filter(({ series }) => !series.includes("agent-0"));
    await expectAlerts([
      { name: "healthy", series: healthy, severities: [] },
      // `KonsulServersMissing` says so, and nothing pages.
      { name: "the leader is not scraped", series: withoutLeader, severities: ["warning"] },
      ...cases,
    ]);
  },
);
