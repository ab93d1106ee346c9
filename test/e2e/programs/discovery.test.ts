// The real Traefik, HAProxy and Prometheus follow a service through faults, with the recipes and tokens of the manual.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { requires, type Requirement } from "../../requires.ts";
import { reportLog, until } from "../../until.ts";
import { cleanUp, stopAtCleanUp } from "../agent-process.ts";
import { step, testedBlock } from "../runbooks/pages.ts";
import { Runbook } from "../runbooks/run-runbook.ts";
import { startApplication } from "./application.ts";
import { addressesOf, clusterWith, KILL_AGENT, KILL_LEADER, recipe, saving } from "./cluster.ts";

/** Not that of another runbook, whose addresses follow from it. */
const NUMBER = 215;
const [FIRST, SECOND, PROXY] = ["10.0.1.20", "10.0.1.21", "10.0.1.22"];

afterAll(cleanUp);

/** `scripts/test` installs these from conda-forge. */
const installed = (name: string) => join(import.meta.dir, "..", "..", "..", ".cache", name, "bin", name);
const fromConda = (name: string): Requirement => [`${name} from micromamba`, existsSync(installed(name))];

function traefik(name: string, port: number, edit: (config: string) => string) {
  const onPort = (text: string) => text.replace(":8000", `:${port}`);
  const config = `${edit(onPort(recipe("traefik-config")))}\nglobal: { checkNewVersion: false, sendAnonymousUsage: false }`;
  return {
    name,
    port,
    needs: fromConda("traefik"),
    token: recipe("traefik-token"),
    start: `${saving(config, `${port}.yaml`, "traefik")}\n${installed("traefik")} --configfile ${port}.yaml`,
    check: onPort(recipe("traefik-check")),
  };
}

const monitoring = (name: string) => testedBlock("reference/monitoring.md", `prometheus-${name}`);
/** The defaults would make each step take half a minute. */
const PROMETHEUS_CONFIG = `${monitoring("config")}
        refresh_interval: 1s
global: { scrape_interval: 1s }`;

const PROGRAMS = [
  traefik("Traefik with watch", 8000, (config) => config),
  traefik("Traefik without watch", 8002, (config) => config.replace("watch: true", "refreshInterval: 1s")),
  {
    name: "HAProxy",
    port: 8001,
    needs: "haproxy",
    start: `cat > haproxy.cfg <<'END'\n${recipe("haproxy-config")}\nEND\nhaproxy -db -f haproxy.cfg`,
    check: recipe("haproxy-check"),
  },
  {
    name: "Prometheus",
    port: 9090,
    needs: fromConda("prometheus"),
    token: monitoring("token"),
    start: `${saving(PROMETHEUS_CONFIG, "prometheus.yml", "prometheus")}
      ${installed("prometheus")} --web.listen-address ${PROXY}:9090`,
  },
].filter(({ needs }) => requires(needs));

const SET_UP = [
  clusterWith([FIRST, SECOND, PROXY]),
  ...[...new Set(PROGRAMS.flatMap(({ token }) => token ?? []))].map((text) => step(text)),
];
const START = [
  ...[FIRST, SECOND].map((on) => step(`export KONSUL_TOKEN=$(cat prod/web-token)\n${recipe("traefik-service")}`, on)),
  ...PROGRAMS.map(({ start, port }) => step(`${start} > ${port}.log 2>&1 &`, PROXY)),
];

/** The programs on the proxy's host, and the two instances behind them. */
function observe(folder: string) {
  const [first, second] = [FIRST, SECOND].map((host) => startApplication(host, addressesOf(folder, host)));
  const [address] = addressesOf(folder, PROXY);
  const call = async (port: number) =>
    fetch(`http://${address}:${port}/`, { headers: { host: "web.example" } }).then(
      async (response) => (response.ok ? response.text() : `status ${response.status}`),
      () => "no response",
    );
  /** Who responded to 20 requests. */
  const responders = async (port: number) => {
    const all = new Set<string>();
    for (let count = 0; count < 20; count += 1) all.add(await call(port));
    return [...all].toSorted().join(" and ");
  };
  /** The status of each target of Prometheus. */
  const targets = async (port: number) => {
    const response = await fetch(`http://${address}:${port}/api/v1/targets`).catch(() => undefined);
    const all = response?.ok === true ? (await response.json()).data.activeTargets : [];
    return all
      .map(({ discoveredLabels: labels }) => `${labels["__meta_consul_node"]} ${labels["__meta_consul_health"]}`)
      .toSorted()
      .join(", ");
  };
  const look = async () =>
    Object.fromEntries(
      await Promise.all(
        PROGRAMS.map(async ({ name, port }) => [name, await (name === "Prometheus" ? targets : responders)(port)]),
      ),
    );
  return { first, second, look };
}

/** What `look` must return if the instances have these statuses. */
function expected(first = "passing", second = "passing") {
  const healthy = [first === "passing" && FIRST, second === "passing" && SECOND].filter(Boolean).join(" and ");
  const targets = `host-20 ${first}, host-21 ${second}`;
  return Object.fromEntries(PROGRAMS.map(({ name }) => [name, name === "Prometheus" ? targets : healthy]));
}

const drainInstance = (flag: string, on: string) => step(`konsul service maintenance web ${flag}`, on);
const drainHost = (flag: string) => step(`konsul machine maintenance host-21 ${flag}`);

test.if(PROGRAMS.length > 0)(
  "requests reach only healthy instances, and none fails while an agent restarts or the leader dies",
  async () => {
    const runbook = new Runbook(NUMBER, [...SET_UP, ...START]);
    stopAtCleanUp(() => runbook.end());
    for (const block of SET_UP) await runbook.run(block);
    const { folder } = await runbook.runningCluster();
    const { first, second, look } = observe(folder);
    for (const { name, port } of PROGRAMS) reportLog(name, () => readFileSync(join(folder, `${port}.log`), "utf8"));
    const untilSeen = async (what: string, ...statuses: string[]) => {
      await until(`all programs see ${what}`, look, { equals: expected(...statuses), everyMs: 500 });
      const before = [first.scrapeCount, second.scrapeCount];
      if (PROGRAMS.some(({ name }) => name === "Prometheus"))
        await until("both are scraped", () => first.scrapeCount > before[0] && second.scrapeCount > before[1]);
    };
    /** No program may lose an instance during the step, and each must follow the next change. */
    const expectUnnoticed = async (what: string, block) => {
      const running = runbook.run(block);
      do expect(await look(), what).toEqual(expected());
      while (await Promise.race([running.then(() => false), Bun.sleep(200).then(() => true)]));
      await runbook.run(drainInstance("--enable --yes", FIRST));
      await untilSeen(`a drain after ${what}`, "maintenance", "passing");
      await runbook.run(drainInstance("--disable", FIRST));
      await untilSeen("the end of that drain");
    };

    for (const block of START) await runbook.run(block);
    await untilSeen("both instances");
    for (const { check } of PROGRAMS) if (check !== undefined) await runbook.run(step(check));

    // Both have the ID `web`, so the order of the rows must not decide.
    first.isHealthy = false;
    await untilSeen("a failed instance", "critical", "passing");
    first.isHealthy = true;
    await untilSeen("its recovery");
    await runbook.run(drainInstance("--enable --yes", SECOND));
    await untilSeen("a drained instance", "passing", "maintenance");
    await runbook.run(drainInstance("--disable", SECOND));
    await untilSeen("the end of its drain");
    await runbook.run(drainHost("--enable --yes"));
    await untilSeen("a drained host", "passing", "maintenance");
    await runbook.run(drainHost("--disable"));
    await untilSeen("the end of the host's drain");
    await runbook.run(step(KILL_AGENT, SECOND));
    await untilSeen("a dead host", "passing", "critical");
    await runbook.run(step("systemctl start konsul", SECOND));
    await untilSeen("the host's return");

    const restart = "systemctl restart konsul; konsul cluster wait --ready; sleep 3";
    await expectUnnoticed("a restart of their client agent", step(restart, PROXY));
    await expectUnnoticed("the leader's death", step(`${KILL_LEADER.text}; sleep 3`));
  },
  900_000,
);
