// The guide's recipe that restarts an application when a key changes, on three hosts, with the guide's policy.
import { afterAll, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { step, testedBlock, type Block } from "./pages.ts";
import { Runbook } from "./run-runbook.ts";

/** Not that of a runbook of the manual, whose addresses follow from it. */
const NUMBER = 201;
const HOSTS = "10.0.1.20,10.0.1.21,10.0.1.22";

afterAll(cleanUp);

/** It serves its `LIMIT`, and does not start unless that is a number. */
const APPLICATION = `if (!/^\\d+$/.test(process.env.LIMIT)) process.exit(1);
Bun.serve({ hostname: "127.0.0.1", port: 8080, fetch: () => new Response(process.env.LIMIT) });`;

/** Returns once the application serves or has exited, so that the script need not wait for it. */
const RESTART = `cd /etc/konsul
  if [ -e pid ] && kill $(cat pid); then while curl -so /dev/null http://127.0.0.1:8080/; do sleep 0.1; done; fi
  konsul kv env web/prod/ -- "${process.execPath}" application.js > log 2>&1 &
  echo $! > pid
  until curl -so /dev/null http://127.0.0.1:8080/ || ! kill -0 $!; do sleep 0.1; done`;

/** Without the pauses, which are for callers and for applications that start or fail slowly. */
const DEPLOY = testedBlock("reference/deploys.md", "deploy")
  .replaceAll(/sleep \d+/g, "true")
  .replace("seq 30", "seq 1")
  .replace("8888/health/live", "8080/");

const WATCH = testedBlock("reference/deploys.md", "restart").replace(
  "deploy.sh systemctl restart web",
  "/etc/konsul/deploy.sh bash /etc/konsul/restart.sh",
);

function file(name: string, text: string): Block {
  const { tags, ...rest } = step(text, HOSTS);
  return { ...rest, tags: new Map([...tags, ["file", `/etc/konsul/${name}`]]) };
}

/** Waits until all three instances serve this value, and callers find them. */
function allServe(value: string): Block {
  return step(
    `until [ "$(curl -s http://127.0.0.1:8080/)" = ${value} ]; do sleep 1; done
    konsul cluster wait --service web --id web`,
    HOSTS,
  );
}

const DEPLOY_SCRIPT = "bash /etc/konsul/deploy.sh bash /etc/konsul/restart.sh";
const DEPLOY_ONCE = `konsul lock web/locks/deploy -- ${DEPLOY_SCRIPT}`;

const SET_UP = step(`konsul init --servers 10.0.1.10 --out prod && konsul scripts
    sh push.sh prod/server.yaml restart 10.0.1.10
    sh push.sh prod/client.yaml restart ${HOSTS.replaceAll(",", " ")}
    . prod/admin.env
    konsul cluster wait --machines 3
    ${testedBlock("production.md", "tokens")}
    konsul kv put web/prod/limit 100`);

const STEPS = [
  SET_UP,
  file("application.js", APPLICATION),
  file("restart.sh", RESTART),
  file("deploy.sh", DEPLOY),
  // Only the end of a maintenance runs the check, so that a busy machine cannot fail that of a running instance.
  step(
    `export KONSUL_TOKEN=$(cat prod/web-token)
    konsul service register web --port 8080 --check-http http://127.0.0.1:8080/ --check-interval 1h
    ${WATCH} >> watch-$(hostname).log 2>&1 &`,
    HOSTS,
  ),
  allServe("100"),

  step(`: | tee watch-*.log
    konsul kv put web/prod/limit 1o00
    until [ "$(grep -l 'Not deploying' watch-*.log | wc -l)" = 2 ]; do sleep 1; done
    konsul cluster wait --service web --instances 2
    [ "$(konsul service get web --consistent --json | jq -c '[.instances[].status] | sort')" = '["critical","passing","passing"]' ]`),
  step(`curl -s http://127.0.0.1:8080/ >> served || true`, HOSTS),
  step(`[ "$(cat served)" = 100100 ] && konsul kv revert web/prod/limit`),
  allServe("100"),

  step("konsul kv put web/prod/limit 200"),
  allServe("200"),
];

/** An application with this code registers itself when it starts, and deregisters when it stops. */
const REGISTRATION = `const konsul = (...words) => Bun.spawnSync(["konsul", "service", ...words]);
konsul("register", "web", "--address", "127.0.0.1", "--port", "8080");
process.on("SIGTERM", () => { konsul("deregister", "web"); process.exit(0); });`;

const RESTART_UNTIL_REGISTERED = RESTART.replace(
  "curl -so /dev/null http://127.0.0.1:8080/ ||",
  "konsul cluster wait --service web --id web --timeout 0s ||",
);

/** A broken release on the first host leaves no instance there, and no maintenance. */
const SELF_REGISTERING_STEPS = [
  SET_UP,
  file("application.js", `${APPLICATION}\n${REGISTRATION}`),
  file("restart.sh", RESTART_UNTIL_REGISTERED),
  file("deploy.sh", DEPLOY),
  step("export KONSUL_TOKEN=$(cat prod/web-token); bash /etc/konsul/restart.sh", HOSTS),
  allServe("100"),
  step("konsul kv put web/prod/limit 1o00"),
  step(`if ${DEPLOY_ONCE} >> deploys.log 2>&1; then false; fi`, HOSTS),
  step(`[ "$(grep -c 'Not deploying' deploys.log)" = 2 ]
    [ "$(konsul service get web --consistent --json | jq -c '[.instances[].status]')" = '["passing","passing"]' ]
    konsul kv put web/prod/limit 200`),
  step(`if [ "$(konsul kv get web/locks/deploy/host)" = "$(hostname)" ]; then ${DEPLOY_ONCE}; fi`, HOSTS),
  step(DEPLOY_ONCE, HOSTS),
  allServe("200"),
];

/** With the `LIMIT` 0 it starts and registers, but fails every request. It notes when its health URL has failed. */
const FAILING_LATE = `const status = process.env.LIMIT === "0" ? 500 : 200;
const fetch = async ({ url }) => {
  if (status === 500 && !url.endsWith("/order")) await Bun.write(process.env.CHECKED, "");
  return new Response(process.env.LIMIT, { status });
};
Bun.serve({ hostname: "127.0.0.1", port: 8080, fetch });
${REGISTRATION}`;

/** Calls every instance that it finds, and logs whether a health URL had failed before it looked them up. */
const CALLER = `while [ ! -e stop ]; do
    if [ -e checked ]; then WHEN=after; else WHEN=before; fi
    for at in $(konsul service get web --passing --consistent --json | jq -r '.instances[].address'); do
      echo $WHEN $(curl -s -o /dev/null -w '%{http_code}' http://$at:8080/order) >> calls
    done
    sleep 0.2
  done`;

const UNDER_REQUESTS_STEPS = [
  SET_UP,
  file("application.js", FAILING_LATE),
  file("restart.sh", RESTART_UNTIL_REGISTERED),
  file("deploy.sh", DEPLOY),
  step("export KONSUL_TOKEN=$(cat prod/web-token) CHECKED=$PWD/checked; bash /etc/konsul/restart.sh", HOSTS),
  allServe("100"),
  step(`touch calls; (${CALLER}) > caller.log 2>&1 &
    konsul kv put web/prod/limit 200`),
  step(DEPLOY_ONCE, HOSTS),
  allServe("200"),
  step("konsul kv put web/prod/limit 0"),
  // After a failure, `konsul lock` would stop the application, which no service manager owns here.
  step(`if KONSUL_LOCK_KEY=web/locks/deploy ${DEPLOY_SCRIPT} >> deploys.log 2>&1; then false; fi`, HOSTS),
  step(`[ "$(grep -c 'Not deploying' deploys.log)" = 2 ]
    [ "$(konsul service get web --consistent --json | jq -c '[.instances[].status] | sort')" = '["critical","passing","passing"]' ]
    until [ "$(grep -c after calls)" -ge 6 ]; do sleep 0.2; done
    touch stop
    grep -q 'before 200' calls
    [ "$(grep after calls | sort -u)" = 'after 200' ]`),
];

test.if(requires("jq", "curl")).each([
  ["a wrong value stops one of three instances, which recovers after kv revert", NUMBER, STEPS],
  [
    "a broken release of an application that deregisters itself stops one host, which is repaired",
    NUMBER + 1,
    SELF_REGISTERING_STEPS,
  ],
  [
    "no request reaches a release that registers itself once its health URL has failed",
    NUMBER + 2,
    UNDER_REQUESTS_STEPS,
  ],
])(
  "%s",
  async (_, number, steps) => {
    const runbook = new Runbook(number, steps);
    try {
      for (const block of steps) await runbook.run(block);
    } finally {
      runbook.end();
    }
  },
  600_000,
);
