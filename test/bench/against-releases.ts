import { contender, type Figure } from "./against-etcd.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm } from "./contest.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { BASELINE } from "./rivals.ts";
import { konsulSystem, seed, startKonsul } from "./systems.ts";
import { missingTools } from "./tools.ts";

const FIGURES: readonly Figure[] = [
  { name: "writes, 1 client", kind: "write", at: "leader", clients: 1, aim: 1 },
  { name: "writes, 64 clients", kind: "write", at: "leader", clients: 64, aim: 1 },
  { name: "writes, 256 clients", kind: "write", at: "leader", clients: 256, aim: 1 },
  { name: "linearizable reads", kind: "consistentRead", at: "leader", clients: 64, aim: 1 },
];

/** Each release has three nodes on this machine, with its default settings. */
export const againstReleases: Bench = {
  name: "releases",
  summary:
    "writes and linearizable reads beside the earlier releases, which are built from the history, or beside BASELINE",
  run: async () => {
    const { buildReleased, hasReleasedSource, RELEASES } = await import("../e2e/released-build.ts");
    if (BASELINE === undefined && !hasReleasedSource)
      return say("releases: SKIPPED, this clone has no history of them");
    if (missingTools(["wrk"]).length > 0) return say("releases: SKIPPED, there is no wrk");
    const all = [{ name: "konsul", running: await startKonsul(3) }];
    const line: Record<string, unknown> = { rounds: rounds(), seconds: seconds() };
    try {
      if (BASELINE !== undefined) all.push({ name: "baseline", running: await startKonsul(3, [], [BASELINE]) });
      for (const release of BASELINE === undefined ? RELEASES : []) {
        all.push({ name: release.version, running: await startKonsul(3, [], [buildReleased(release)]) });
      }
      for (const { running } of all) await seed(konsulSystem, running);
      for (const [place, figure] of FIGURES.entries()) {
        const contenders = all.map(({ name, running }) => contender({ ...konsulSystem, name }, running, figure));
        if (place === 0 || figure.kind !== "write") await warm(contenders);
        const samples = await inTurn(contenders, { clients: figure.clients, seconds: seconds(), rounds: rounds() });
        const [own, ...others] = contenders;
        for (const other of others) {
          const verdict = compare(figure.name, { pair: [own, other], samples, aim: figure.aim });
          line[`${figure.name}, ${other.name}`] = verdict.line;
        }
      }
    } finally {
      for (const { running } of all) await running.stop();
    }
    record("releases", line);
  },
};
