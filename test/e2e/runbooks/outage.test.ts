// An application's start on a host that has rebooted while every server is down, with the guide's policy.
import { afterAll, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { step, testedBlock } from "./pages.ts";
import { Runbook } from "./run-runbook.ts";

/** Not that of a runbook of the manual, whose addresses follow from it. */
const NUMBER = 205;
const SERVER = "10.0.1.10";
const HOST = "10.0.1.20";

afterAll(cleanUp);

const DIG = "dig +short @127.0.0.1 -p 8600";
const APPLICATION = `konsul kv env --token-file prod/web-token --cache keys.json web/ -- sh -c 'echo $GREETING $(${DIG} $DATABASE)'`;
const kill = (host) =>
  `ssh root@${host} 'pid=$(cat $MACHINE/konsul.pid); kill -9 $pid; while ps -o stat= -p $pid | grep -qv Z; do sleep 0.1; done'`;

function applicationSees(greeting, address) {
  return step(
    `until [ "$(${DIG} db.service.consul)" = ${address} ]; do sleep 1; done
    [ "$(${APPLICATION})" = "${greeting} ${address}" ]
    konsul service get db --token-file prod/web-token | grep -F ${address}`,
    HOST,
  );
}

const STEPS = [
  step(`konsul init --servers ${SERVER} --out prod && konsul scripts
    sh push.sh prod/server.yaml restart ${SERVER}
    . prod/admin.env
    konsul cluster wait
    ${testedBlock("production.md", "tokens")}
    konsul kv put web/database db.service.consul
    konsul service register db --address 192.0.2.1 --port 5432
    sh push.sh prod/client.yaml restart ${HOST}`),
  applicationSees("hello", "192.0.2.1"),
  step("until [ -e /var/lib/konsul/catalog.bin ]; do sleep 1; done", HOST),

  step(`${kill(HOST)}; ${kill(SERVER)}; ssh root@${HOST} 'systemctl start konsul'`),
  applicationSees("hello", "192.0.2.1"),

  // The agent is paused, so that the catalog has changed when it reconnects.
  step(`ssh root@${HOST} 'kill -STOP $(cat $MACHINE/konsul.pid)'
    ssh root@${SERVER} 'systemctl start konsul'
    konsul cluster wait
    konsul kv put web/greeting welcome
    konsul service register db --id db --address 192.0.2.2 --port 5432
    ssh root@${HOST} 'kill -CONT $(cat $MACHINE/konsul.pid)'`),
  applicationSees("welcome", "192.0.2.2"),
];

test.if(requires("dig"))(
  "an application gets its keys and its database without servers, and the new ones when they return",
  async () => {
    const runbook = new Runbook(NUMBER, STEPS);
    try {
      for (const block of STEPS) await runbook.run(block);
    } finally {
      runbook.end();
    }
  },
  600_000,
);
