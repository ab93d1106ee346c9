// Routine changes of a cluster from `konsul init`, with a step left out. Each slip is reported, and all agents then restart.
import { afterAll, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { readPages, step } from "./pages.ts";
import { Runbook } from "./run-runbook.ts";

/** Not that of a runbook of the manual, whose addresses follow from it. */
const NUMBER = 206;
const SERVERS = "10.0.1.10 10.0.1.11 10.0.1.12";
const HOST = "10.0.1.20";

afterAll(cleanUp);

const untilRejected = (count: number) =>
  step(`until [ "$(konsul cluster status --json | grep -c reload_rejected)" = ${count} ]; do sleep 0.5; done`);

const STEPS = [
  ...readPages().filter(({ tags }) => tags.get("tested") === "scripts"),
  step(`konsul init --servers ${SERVERS.replaceAll(" ", ",")} --datacenter prod --out prod
    sh push.sh prod/server.yaml restart ${SERVERS}
    sh push.sh prod/client.yaml restart ${HOST}
    . prod/admin.env
    konsul cluster wait --voters 3 --machines 1
    konsul tls rotate prod --out next --keep-ca`),

  // The transition is left out.
  step(`if sh push.sh next/server.yaml reload ${SERVERS}; then false; fi
    for host in ${SERVERS}; do ssh root@$host 'cat /etc/konsul/konsul.yaml' | cmp - prod/server.yaml; done`),
  untilRejected(0),

  // The client agent gets its old file after the rotation.
  step(`sh push.sh next/server-transition.yaml reload ${SERVERS}
    sh push.sh next/client.yaml reload ${HOST}
    until [ "$(ssh root@${HOST} 'journalctl -u konsul' | grep -c 'Connected to a server')" -gt 1 ]; do sleep 0.5; done
    sh push.sh next/server.yaml reload ${SERVERS}
    sh push.sh prod/client.yaml reload ${HOST}`),
  untilRejected(1),
  step(`sh push.sh next/client.yaml reload ${HOST}`),
  untilRejected(0),

  step(`sh roll.sh next/server.yaml ${SERVERS}
    sh roll.sh next/client.yaml ${HOST}
    konsul cluster wait --voters 3 --machines 1`),
];

test.if(requires("jq", "curl"))(
  "a slip in a rotation is reported, and every agent starts again",
  async () => {
    const runbook = new Runbook(NUMBER, STEPS);
    try {
      for (const block of STEPS) await runbook.run(block);
      expect(await runbook.runningCluster()).toBeDefined();
    } finally {
      runbook.end();
    }
  },
  600_000,
);
