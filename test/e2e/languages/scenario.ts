// Two copies of a page's program, at a client agent of a cluster from `konsul init`, with the guide's policy.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "bun:test";
import { until } from "../../until.ts";
import { stopAtCleanUp, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { step, testedBlock } from "../runbooks/pages.ts";
import { Runbook } from "../runbooks/run-runbook.ts";
import { blockOf, build, type Project } from "./projects.ts";

/** Not that of a runbook of the manual, whose addresses follow from it. */
const NUMBER = 210;
const SERVER = "10.0.1.10";
const HOST = "10.0.1.20";
/** On a busy machine, Spring takes a minute to start. */
const START_MS_MAX = 300_000;
export const LOCK = "/v1/kv/web/locks/leader?consistent";

const STEPS = [
  step(`konsul init --servers ${SERVER} --out prod && konsul scripts
    sh push.sh prod/server.yaml restart ${SERVER}
    sh push.sh prod/client.yaml restart ${HOST}
    . prod/admin.env
    konsul cluster wait --machines 1
    ${testedBlock("production.md", "tokens")}
    konsul service register db --address 192.0.2.1 --port 5432
    konsul service register db --id failed --address 192.0.2.2 --port 5432 --ttl 1h
    konsul service maintenance db --id failed --enable --yes`),
  step("echo $KONSUL_HTTP_ADDR > agent-url", HOST),
];

/** Runs the program through all that its page promises, and returns the site after both copies have stopped. */
export async function runProgram(project: Project) {
  const directory = await build(project);
  const site = await startSite();
  const first = startCopy(project, directory, site);
  await first.untilState("leading");
  const second = startCopy(project, directory, site);
  await second.untilState("waiting");

  for (const copy of [first, second]) await copy.untilServes("hello; db: 192.0.2.1:5432");
  await site.call("PUT", "/v1/kv/web/greeting", "welcome");
  for (const copy of [first, second]) await copy.untilServes("welcome; db: 192.0.2.1:5432");

  await until("both copies pass their checks", site.checkedPorts, { is: (ports) => ports.length === 2 });
  expect(await site.checkedPorts()).toContainAllValues([first.port, second.port]);
  expect(second.states()).not.toContain("leading");

  await first.stop();
  await second.untilState("leading");
  expect(await site.call("GET", "/v1/catalog/service/web?consistent")).toMatchObject([{ ServicePort: second.port }]);

  // The lock delay keeps the lock from everybody, so the copy must step down before it leads again.
  const [{ Session: ended }] = await site.call("GET", LOCK);
  const earlierCount = second.states().length;
  await site.call("PUT", `/v1/session/destroy/${ended}`);
  await until("the leader steps down", () => second.states().slice(earlierCount).includes("waiting"));
  await second.untilState("leading");
  expect(await site.call("GET", LOCK)).toMatchObject([{ Session: expect.not.stringContaining(ended) }]);

  await second.stop();
  expect((await site.call("GET", LOCK))?.[0].Session).toBeUndefined();
  return site;
}

async function startSite() {
  const runbook = new Runbook(NUMBER, STEPS);
  stopAtCleanUp(() => runbook.end());
  for (const block of STEPS) await runbook.run(block);
  const { folder, token } = await runbook.runningCluster();
  const agent = new URL(readFileSync(join(folder, "agent-url"), "utf8"));
  /** Calls the client agent with the bootstrap token. Undefined: not found. */
  const call = async (method: string, path: string, body?: string) => {
    const response = await fetch(new URL(path, agent), { method, body, headers: { "X-Consul-Token": token } });
    if (response.status === 404) return undefined;
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response.json();
  };
  /** The ports of the instances of `web` that pass an HTTP check. */
  const checkedPorts = async () =>
    (await call("GET", "/v1/health/service/web?passing"))
      .filter(({ Checks }) => Checks.some(({ Type }) => Type === "http"))
      .map(({ Service }) => Service.Port);
  return { agent, tokenFile: join(folder, "prod", "web-token"), call, checkedPorts };
}

function startCopy({ name }: Project, cwd: string, { agent, tokenFile }) {
  const [port] = freePorts(1);
  // The last line becomes the process, so that it gets the signal.
  const script = blockOf(name, "run")
    .replace("127.0.0.1:8888", agent.host)
    .replace("/etc/konsul/web-token", tokenFile)
    .replace(/.*$/, "exec $& 2>&1");
  const java = { SPRING_CLOUD_CONSUL_HOST: agent.hostname, JAVA_TOOL_OPTIONS: "-XX:TieredStopAtLevel=1" };
  const env = { PATH: process.env["PATH"], PORT: String(port), ...java };
  const child = tracked(Bun.spawn(["sh", "-ec", script], { cwd, env }));
  let output = "";
  void (async () => {
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) output += text;
  })();
  const states = () => output.match(/^(?:leading|waiting)$/gm) ?? [];
  const runningOutput = () => {
    if (child.exitCode !== null) throw new Error(`The program has exited:\n${output}`);
    return output;
  };
  const page = async () => fetch(`http://127.0.0.1:${port}/`).then(async (response) => response.text(), runningOutput);
  return {
    port,
    states,
    untilState: async (state: string) =>
      until(`the program is ${state}`, runningOutput, { is: () => states().at(-1) === state, withinMs: START_MS_MAX }),
    untilServes: async (text: string) => until("the program serves its key and its database", page, { equals: text }),
    stop: async () => {
      child.kill("SIGTERM");
      await child.exited;
    },
  };
}
