// A real Patroni pair with a user of its own moves from an etcd with authentication, with only its address changed.
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { ETCD, ETCDCTL } from "../../conformance/etcd/server.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { Runbook } from "../runbooks/run-runbook.ts";
import { CLUSTER, onEtcd, writeConfig } from "./on-etcd.ts";
import { PRIMARY, REPLICA, sampleRoles, settled, step, stopPostgres, UNIT, waitFor } from "./pair.ts";

/** Not that of another runbook, whose addresses follow from it. */
const NUMBER = 214;

afterAll(cleanUp);

const section = (host: string) => `etcd3: { host: "${host}:2379", username: pg, password: own-password }`;
const OLD = `${ETCDCTL} --endpoints 10.0.1.5:2379`;
const NEW = `${ETCDCTL} --endpoints https://10.0.1.10:2379 --cacert ca.pem`;
const COPY = "konsul migrate --from-etcd http://10.0.1.5:2379 --from-user root:pw";

const SECURE = [
  waitFor(`${OLD} user add root:pw`),
  step(`${OLD} user add pg:own-password
    ${OLD} role add pg
    ${OLD} role grant-permission pg readwrite --prefix /service/pg/
    ${OLD} user grant-role pg pg
    ${OLD} auth enable`),
];

const MOVE = [
  step(
    `cp /etc/patroni/config.yml /etc/patroni/etcd.yml\n${writeConfig(section("127.0.0.1"))}`,
    `${PRIMARY},${REPLICA}`,
  ),
  step(`ssh root@${PRIMARY} "patronictl -c /etc/patroni/etcd.yml pause --wait"`),
  step(`${COPY} 2>&1 | tee copied; grep -q '2 passwords' copied
    echo "$KONSUL_CA_CERT" > ca.pem
    ${NEW} --user pg:own-password put /service/other 1 2>&1 | tee denied || true
    grep -q 'permission denied' denied`),
  step(`${UNIT} restart`, REPLICA),
  settled("a secondary, and following a leader (host-20)", REPLICA),
  step(COPY),
  step(`${UNIT} restart`, PRIMARY),
  settled("the leader with the lock", PRIMARY),
  step("kill $(cat etcd.pid)"),
  step(`ssh root@${PRIMARY} "patronictl -c /etc/patroni/config.yml resume --wait"`),
];

const CYCLES = `ssh root@${PRIMARY} 'grep -c "no action. I am .*the leader with the lock" $MACHINE/patroni/log'`;
const LEADER = "konsul cluster status --json | jq -r .leader.http_address | cut -d/ -f3 | cut -d: -f1";

/** More cycles than fit into the TTL of the lock, which must have been renewed at the new leader. */
const FAILOVER = [
  step(`${LEADER} > leader; ssh root@$(cat leader) "systemctl stop konsul"; ${CYCLES} > cycles`),
  waitFor(`[ $(${CYCLES}) -gt $(($(cat cycles) + 32)) ]`),
  step(`[ "$(${LEADER})" != "$(cat leader)" ] && [ "$(konsul kv get /service/pg/leader)" = host-20 ]`),
  step(`${UNIT} crash`, REPLICA),
  settled("a secondary, and following a leader (host-20)", REPLICA),
  step(`psql -h ${PRIMARY} -U postgres -c 'create table moved ()'`),
  waitFor(`psql -h ${REPLICA} -U postgres -c 'table moved'`),
];

test.if(
  requires("--long", "patroni", "postgres", "psql", "jq", ["etcd", ETCD !== null], ["etcdctl", ETCDCTL !== null]),
)(
  "Patroni keeps its user, its password and its primary through a migration and a failover of Konsul",
  async () => {
    const before = onEtcd(section("10.0.1.5"), SECURE);
    const runbook = new Runbook(NUMBER, [...CLUSTER, ...before, ...MOVE, ...FAILOVER]);
    let homes: string[] = [];
    let stopSampling;
    try {
      for (const block of CLUSTER) await runbook.run(block);
      const { folder } = await runbook.runningCluster();
      chmodSync(folder, 0o755);
      homes = ["20", "21"].map((machine) => join(folder, "machines", machine, "patroni"));
      for (const block of before) await runbook.run(block);
      stopSampling = sampleRoles(homes);
      for (const block of [...MOVE, ...FAILOVER]) await runbook.run(block);
      expect((await stopSampling()).filter((roles) => !/^primary and (?:replica|down)$/.test(roles))).toEqual([]);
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
