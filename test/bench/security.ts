import { median, say, spread, type Bench } from "./bench.ts";
import { httpContender, type Cluster } from "./cluster.ts";
import { inTurn, ratios, warm, type Sample } from "./contest.ts";
import { record } from "./history.ts";
import { startKonsulCluster, type Feature } from "./konsul-cluster.ts";
import { choice, rounds, seconds } from "./options.ts";
import { seed } from "./systems.ts";
import { missingTools } from "./tools.ts";

const CLIENTS = 64;
const LOADS = { writes: "write", reads: "consistentRead" } as const;

interface Configuration {
  readonly features: readonly Feature[];
  /** The lowest acceptable share of the open cluster's rate. */
  readonly aims?: Readonly<Record<string, number>>;
}

/** Each adds a feature to the one before it. */
const CONFIGURATIONS: Readonly<Record<string, Configuration>> = {
  open: { features: [] },
  acls: { features: ["acls"], aims: { writes: 0.9, reads: 0.9 } },
  tls: { features: ["acls", "tls"] },
  audit: { features: ["acls", "tls", "audit"], aims: { writes: 0.75, reads: 0.8 } },
};
const CHOSEN = choice("CONFIGURATIONS", Object.keys(CONFIGURATIONS));
const CHOSEN_LOADS = choice("LOADS", Object.keys(LOADS));

export const security: Bench = {
  name: "security",
  summary:
    "writes and linearizable reads with ACLs, TLS and the audit log, as shares of an open cluster's; " +
    "CONFIGURATIONS=open,acls,tls,audit LOADS=writes,reads",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("security: SKIPPED, there is no wrk");
    say(`security: three servers, ${CLIENTS} connections at the leader; with ACLs, a token from a role for one prefix`);
    const clusters = new Map<string, Cluster>();
    const line: Record<string, unknown> = { rounds: rounds(), seconds: seconds() };
    for (const name of CHOSEN) {
      const cluster = await startKonsulCluster(CONFIGURATIONS[name].features);
      await seed(cluster.calls, cluster);
      clusters.set(name, cluster);
    }
    for (const [load, kind] of Object.entries(LOADS).filter(([name]) => CHOSEN_LOADS.includes(name))) {
      const contenders = [...clusters].map(([name, cluster]) =>
        Object.assign(httpContender(cluster, { kind, at: "leader", isStrict: true }), { name }),
      );
      await warm(contenders);
      const samples = await inTurn(contenders, { clients: CLIENTS, seconds: seconds(), rounds: rounds() });
      for (const name of CHOSEN) line[`${load}, ${name}`] = report(load, name, samples);
    }
    record("security", line);
  },
};

/** Prints a row, and returns its figures. The shares are of the first configuration. */
function report(load: string, name: string, samples: ReadonlyMap<string, readonly Sample[]>): object {
  const own = samples.get(name) ?? [];
  if (own.some(({ failures }) => failures > 0)) throw new Error(`${load}, ${name}: some requests got no response`);
  const { features, aims } = CONFIGURATIONS[name];
  const rates = own.map(({ perSecond }) => perSecond);
  const cpuMicros = median(own.map(({ cpuEach }) => cpuEach));
  const shares = ratios(own, samples.get(CHOSEN[0]) ?? [], ({ perSecond }) => perSecond);
  const aim = CHOSEN[0] === "open" ? aims?.[load] : undefined;
  const cells = [
    load.padEnd(7),
    (features.join(" + ") || "open").padEnd(20),
    `${spread(rates)}/s`.padEnd(24),
    `${cpuMicros.toFixed(0)} µs CPU`.padEnd(12),
    `share ${spread(shares)}`,
    aim === undefined ? "" : ` aim ≥ ${aim}: ${median(shares) >= aim ? "met" : "NOT met"}`,
  ];
  say(cells.join(" ").trimEnd());
  return { perSecond: median(rates), cpuMicros, share: median(shares) };
}
