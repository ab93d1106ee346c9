// What the web UI and the manual advise in an emergency, as printed, on one cluster from `konsul init`.
import { afterAll, expect, test } from "bun:test";
import { INSPECT, RECOVER, replacementOf, START_EMPTY } from "../../../src/ui/text/server-commands.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { readPages, step, testedBlock } from "./pages.ts";
import { Runbook } from "./run-runbook.ts";

/** Not that of a runbook of the manual, whose addresses follow from it. */
const NUMBER = 200;
const SERVERS = "10.0.1.10 10.0.1.11 10.0.1.12";

afterAll(cleanUp);

const STEPS = [
  ...readPages().filter(({ tags }) => tags.get("tested") === "scripts"),
  step(`konsul init --servers ${SERVERS.replaceAll(" ", ",")} --datacenter prod --out prod
    sh push.sh prod/server.yaml restart ${SERVERS}
    . prod/admin.env
    konsul cluster wait --voters 3
    konsul kv put kept 1`),

  step(`mv prod lost && unset KONSUL_HTTP_ADDR KONSUL_TOKEN KONSUL_CA_CERT`),
  ...["ca", "reset", "revoke", "hash"].map((name) => step(testedBlock("reference/acl.md", `lost-${name}`))),
  step(`(. lost/admin.env; konsul kv get kept --consistent 2>&1 || true) | grep unauthenticated
    unset KONSUL_HTTP_ADDR KONSUL_TOKEN KONSUL_CA_CERT && . prod/admin.env && konsul acl token list
    ssh 10.0.1.11 "grep -q $(printf %s "$KONSUL_TOKEN" | sha256sum | cut -c1-64) /etc/konsul/konsul.yaml"`),

  step("systemctl stop konsul", "10.0.1.12"),
  step(`konsul cluster peers --json | jq -r '.peers[] | select(.name == "host-12").id' > id`),
  step("cp prod/server.yaml /etc/konsul/konsul.yaml", "10.0.1.13"),
  // The page has the ID as text.
  step(replacementOf("ID").replace("=ID", "=$(cat id)"), "10.0.1.13"),
  step(`until konsul cluster peers | grep "$(cat id) *host-13"; do sleep 1; done
    konsul cluster wait --voters 3`),

  step("systemctl stop konsul", "10.0.1.11,10.0.1.13"),
  step(INSPECT, "10.0.1.10"),
  step(RECOVER, "10.0.1.10"),
  step(START_EMPTY, "10.0.1.11,10.0.1.12"),
  step(`konsul cluster wait --voters 3 && [ "$(konsul kv get kept --consistent)" = 1 ]`),
];

test.if(requires("jq", "curl"))(
  "a lost admin.env, a lost server and a lost quorum are recovered from as advised",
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
