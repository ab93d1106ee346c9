// A real Patroni pair runs on Consul's API by the manual's recipe, through faults of Konsul and of its own.
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { clusterWith, KILL_LEADER, recipe, saving } from "../programs/cluster.ts";
import { Runbook } from "../runbooks/run-runbook.ts";
import { PRIMARY, REPLICA, sampleRoles, step, stopPostgres, UNIT, waitFor } from "./pair.ts";

/** Not that of another runbook, whose addresses follow from it. */
const NUMBER = 216;
const [POSTGRES] = new Bun.Glob("/usr/lib/postgresql/*/bin").scanSync({ onlyFiles: false });

afterAll(cleanUp);

/** The test reads the roles through a socket. A watchdog would reset the machine after the crash. */
const FOR_THE_TEST = `
  parameters: { unix_socket_directories: HOME, shared_buffers: 16MB, fsync: "off" }
watchdog: { mode: "off" }`;

function start(host: string) {
  const config = (recipe("patroni-config") + FOR_THE_TEST)
    .replaceAll(PRIMARY, host)
    .replace("host-20", `host-${host.slice(-2)}`)
    .replace("/var/lib/postgresql/15/pg", "HOME/data")
    .replace("/usr/lib/postgresql/15/bin", POSTGRES)
    .replace("all peer", "all trust");
  return step(
    `mkdir -p /etc/patroni $MACHINE/patroni
    ${saving(config, "/etc/patroni/config.yml", "patroni")}
    sed -i "s|HOME|$MACHINE/patroni|" /etc/patroni/config.yml
    ${UNIT} restart`,
    host,
  );
}

const resolves = (role: string, host: string) =>
  waitFor(`[ "$(dig +short @127.0.0.1 -p 8600 ${role}.pg.service.consul)" = ${host} ]`, REPLICA);

const SET_UP = [clusterWith([PRIMARY, REPLICA]), step(recipe("patroni-token"))];
const START = [
  start(PRIMARY),
  resolves("primary", PRIMARY),
  start(REPLICA),
  resolves("replica", REPLICA),
  step(
    `{\n${recipe("patroni-check")}\n} > checked; grep Leader checked; grep Replica checked; grep -x ${PRIMARY} checked`,
    REPLICA,
  ),
];

const CYCLES = "$(grep -c 'no action. I am .*the leader with the lock' $MACHINE/patroni/log || true)";
/** Three whole cycles of the primary last as long as its lock, so a lost renewal would show. */
const THREE_CYCLES = step(`before=${CYCLES}\n${waitFor(`[ ${CYCLES} -gt $((before + 3)) ]`).text}`, PRIMARY);
const FAULTS_OF_KONSUL = [
  step("systemctl restart konsul", PRIMARY),
  THREE_CYCLES,
  step(KILL_LEADER.text),
  THREE_CYCLES,
  resolves("primary", PRIMARY),
];
const CRASH = [
  step("cd $MACHINE/patroni; kill -KILL $(cat pid); rm pid; kill -QUIT $(head -n 1 data/postmaster.pid)", PRIMARY),
  resolves("primary", REPLICA),
  step(`${UNIT} restart`, PRIMARY),
  resolves("replica", PRIMARY),
];
/** A primary that stops deletes its lock, which the recipe's rules must allow too. */
const STOP = [
  step(
    "pid=$(cat $MACHINE/patroni/pid); kill $pid; while ps -o stat= -p $pid | grep -qv Z; do sleep 0.1; done",
    REPLICA,
  ),
  step(`[ "$(konsul kv get service/pg/leader --consistent)" != host-21 ]`),
  resolves("primary", PRIMARY),
];

test.if(requires("patroni", "dig", ["Debian's PostgreSQL", POSTGRES !== undefined]))(
  "Patroni keeps its primary while its client agent restarts and the leader dies, and changes it after a crash",
  async () => {
    const runbook = new Runbook(NUMBER, [...SET_UP, ...START]);
    let homes: string[] = [];
    let stopSampling;
    try {
      for (const block of SET_UP) await runbook.run(block);
      const { folder } = await runbook.runningCluster();
      chmodSync(folder, 0o755);
      homes = ["20", "21"].map((machine) => join(folder, "machines", machine, "patroni"));
      for (const block of START) await runbook.run(block);
      stopSampling = sampleRoles(homes);
      for (const block of FAULTS_OF_KONSUL) await runbook.run(block);
      expect(await stopSampling()).toEqual(["primary and replica"]);
      stopSampling = sampleRoles(homes);
      for (const block of CRASH) await runbook.run(block);
      const roles = await stopSampling();
      expect(roles).not.toContain("primary and primary");
      expect(roles.at(-1)).toBe("replica and primary");
      for (const block of STOP) await runbook.run(block);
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
