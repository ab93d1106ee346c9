// A command that waits says why, and continues when the cause has passed.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents, temporaryFolder } from "../api/agent.ts";
import { until, untilLines, untilLogged } from "../until.ts";
import { logOf } from "./command-log.ts";
import { konsul, startCommand } from "./command.ts";
import { overloaded, proxyOf } from "./failing-proxy.ts";

afterEach(stopAgents);

function start(line: string, url: string, environment = {}) {
  const [argv0, ...words] = line.split(" ");
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "in"), '{{ key "k" }}');
  const child = startCommand(words, { url, argv0, cwd, environment: { CONSUL_HTTP_ADDR: url, ...environment } });
  return { line, child, cwd, log: logOf(child), [Symbol.dispose]: () => child.kill() };
}

/** Responds to every request but those that a command makes at its start. */
function failingAgent(respond: (path: string) => Response) {
  const headers = { "x-konsul-index": "1", "x-consul-index": "1" };
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => {
      const { pathname } = new URL(url);
      return ["/health/live", "/v1/status/leader"].includes(pathname)
        ? Response.json({}, { headers })
        : respond(pathname);
    },
  });
}

const LOCKS = ["konsul lock a -- true", "konsul lock b --conflict-exit-code 0 -- true", "consul lock c true"];

test("a lock names a full state, also under cron, and runs its command when there is room", async () => {
  const { leader, followers } = await startCluster({ "limits.max_state_bytes": "2MiB" });
  await until("the state is full", async () => {
    const { body } = await leader.call(`PUT /kv/ballast/${crypto.randomUUID()}`, "v".repeat(400_000));
    return body.error === "state_full";
  });
  using running = new DisposableStack();
  const locks = LOCKS.map((line) => running.use(start(line, followers[0].url)));
  for (const lock of locks) await untilLogged(lock, /limits\.max_state_bytes.*Retrying/);
  await leader.call("DELETE /v1/kv/ballast/?recurse");
  for (const { line, child, log } of locks)
    expect([line, await child.exited, log().match(/max_state_bytes.*/g)?.length]).toEqual([line, 0, 1]);
});

test("every command names each cause once, but a lock does not warn of a missing leader", async () => {
  let cause = { error: "no_leader", message: "No cluster leader" };
  await using agent = failingAgent((path) =>
    path.startsWith("/v1/") ? new Response(cause.message, { status: 500 }) : Response.json(cause, { status: 503 }),
  );
  using running = new DisposableStack();
  const startAll = (lines) => lines.map((line) => running.use(start(line, agent.url.origin)));
  const locks = startAll(LOCKS);
  const watches = startAll([
    "konsul watch --key k",
    "konsul watch --template in:out",
    "konsul kv watch k",
    "consul watch -type=key -key=k true",
  ]);
  for (const watch of watches) await untilLogged(watch, "No cluster leader");
  for (const lock of [locks[0], locks[2]]) await untilLogged(lock, "Waiting for the cluster");
  expect(locks.map(({ log }) => log())).toEqual(["Waiting for the cluster\n", "", "Waiting for the cluster\n"]);
  const all = [...locks, ...watches];
  for (const error of ["disk_full", "overloaded"]) {
    cause = { error, message: `Cause ${error}` };
    for (const one of all) await untilLogged(one, cause.message);
  }
  for (const { line, log } of all)
    expect([line, log().match(/Cause \w+/g)]).toEqual([line, ["Cause disk_full", "Cause overloaded"]]);
});

test("consul lock says why it cannot take a free lock with its session", async () => {
  await using agent = failingAgent((path) =>
    path.startsWith("/v1/session/") ? Response.json({ ID: "s" }) : new Response("The disk is full", { status: 500 }),
  );
  using lock = start("consul lock c true", agent.url.origin);
  await untilLogged(lock, "The disk is full");
});

test("a job says why its run is not recorded yet", async () => {
  const { url } = await startAgent();
  await using proxy = proxyOf(url, ({ method, url: target }) =>
    method === "PUT" && target.includes("last-run") ? overloaded() : undefined,
  );
  using lock = start("konsul lock job --once-per 1h --conflict-exit-code 0 -- true", proxy.url.origin);
  await untilLogged(lock, "(overloaded). Retrying");
});

test("consul watch without a handler waits for a leader", async () => {
  let hasLeader = false;
  await using agent = failingAgent(() =>
    hasLeader ? Response.json({ web: [] }) : new Response("No cluster leader", { status: 500 }),
  );
  using watch = start("consul watch -type=services", agent.url.origin);
  await untilLogged(watch, "Waiting for the cluster");
  hasLeader = true;
  expect([await watch.child.exited, await watch.child.stdout.json()]).toEqual([0, { web: [] }]);
});

test("consul watch retries a denial, and fails only without an agent at its start", async () => {
  const { url, call, stop } = await startAgent({ "acl.enabled": true });
  const root = { "x-konsul-token": (await call("POST /acl/bootstrap")).body.secret };
  const { ID } = (await call("PUT /v1/acl/policy", { Name: "p", Rules: "" }, root)).body;
  const permit = async (policy) =>
    call(`PUT /v1/acl/policy/${ID}`, { Name: "p", Rules: `key "k" { policy = "${policy}" }` }, root);
  const { SecretID } = (await call("PUT /v1/acl/token", { Policies: [{ ID }] }, root)).body;
  using watch = start("consul watch -type=key -key=k cat>>seen", url, { CONSUL_HTTP_TOKEN: SecretID });
  for (const round of [1, 2]) {
    await permit("deny");
    await call("PUT /kv/k", String(round), root);
    await until("the denial is logged", () => watch.log().match(/403/g)?.length, { equals: round });
    await permit("read");
    await until("the handler has the value", async () =>
      (await untilLines(join(watch.cwd, "seen"))).at(-1).includes(btoa(String(round))),
    );
  }
  await stop();
  for (const handler of [[], ["true"]]) {
    const words = ["watch", `-http-addr=${url}`, "-type=nodes", ...handler];
    expect((await konsul(words, { argv0: "consul" })).code).toBe(1);
  }
});
