// A real Patroni pair moves from a real etcd to client agents of a cluster from `konsul init`, by the manual's steps.
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { ETCD } from "../../conformance/etcd/server.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";
import { Runbook } from "../runbooks/run-runbook.ts";
import { CLUSTER, onEtcd, writeConfig } from "./on-etcd.ts";
import { PRIMARY, REPLICA, sampleRoles, settled, step, stopPostgres, UNIT, waitFor } from "./pair.ts";

/** Not that of another runbook, whose addresses follow from it. */
const NUMBER = 210;

afterAll(cleanUp);

const manual = (name: string) => testedBlock("reference/etcd.md", `patroni-${name}`);

const ON_ETCD = onEtcd("etcd3: { host: 10.0.1.5:2379 }");

const section = manual("config").replace("SECRET", () => "$(cat prod/patroni-token)");

/** A pause would hide a lock that was not copied. Without it, only a crash of Patroni leaves the primary running. */
const moveOf = (isPaused: boolean) => [
  step(manual("token")),
  step(`cp /etc/patroni/config.yml /etc/patroni/etcd.yml\n${writeConfig(section)}`, `${PRIMARY},${REPLICA}`),
  ...(isPaused ? [step(manual("pause"))] : []),
  step(manual("copy")),
  step(manual("replica")),
  settled("a secondary, and following a leader (host-20)", REPLICA),
  step(isPaused ? manual("primary") : manual("primary").replace("systemctl restart patroni", `${UNIT} crash`)),
  settled("the leader with the lock", PRIMARY),
  step("kill $(cat etcd.pid)"),
  ...(isPaused ? [step(manual("resume"))] : []),
  step(`psql -h ${PRIMARY} -U postgres -c 'create table moved ()'`),
  waitFor(`psql -h ${REPLICA} -U postgres -c 'table moved'`),
  step(`[ "$(konsul kv get /service/pg/leader)" = host-20 ] && ! konsul kv get /service/pg/config | grep pause`),
];

test.if(requires("--long", "patroni", "postgres", "psql", ["etcd", ETCD !== null])).each([
  ["paused", true, ["primary and replica"]],
  ["not paused", false, ["primary and down", "primary and replica"]],
])(
  "Patroni moves from etcd, replica first, with one primary throughout: %s",
  async (_, isPaused, allowed) => {
    const move = moveOf(isPaused);
    const runbook = new Runbook(NUMBER + Number(isPaused), [...CLUSTER, ...ON_ETCD, ...move]);
    let homes: string[] = [];
    let stopSampling;
    try {
      for (const block of CLUSTER) await runbook.run(block);
      const { folder } = await runbook.runningCluster();
      chmodSync(folder, 0o755);
      homes = ["20", "21"].map((machine) => join(folder, "machines", machine, "patroni"));
      for (const block of ON_ETCD) await runbook.run(block);
      stopSampling = sampleRoles(homes);
      for (const block of move) await runbook.run(block);
      expect(allowed).toEqual(expect.arrayContaining(await stopSampling()));
    } catch (cause) {
      await stopSampling?.();
      for (const home of homes) console.log(Bun.spawnSync(["grep", "-v", "^  ", join(home, "log")]).stdout.toString());
      throw cause;
    } finally {
      runbook.end();
      for (const home of homes) stopPostgres(home);
    }
  },
  900_000,
);
