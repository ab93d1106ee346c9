// `konsul watch --report-as` on one host, where each watch has a service of its own.
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { until, untilLogged } from "../until.ts";
import { logOf } from "./command-log.ts";
import { konsul, startCommand } from "./command.ts";
import { overloaded, proxyOf } from "./failing-proxy.ts";

const { leader, followers, peers, token: root, untilApplied } = await startCluster({ "acl.enabled": true });
const [follower] = followers;
const machine = await startMachine(peers);
afterAll(stopAgents);

const HOST = hostname();
const admin = async (request: string, body?: unknown) => follower.call(request, body, { "x-konsul-token": root });

async function newToken(rules: readonly string[]) {
  const name = crypto.randomUUID();
  const words = ["acl", "policy", "set", name, ...rules.flatMap((rule) => ["--rule", rule]), "--token", root];
  expect((await konsul(words, { url: follower.url })).code).toBe(0);
  const { body } = await admin("POST /acl/tokens", { policies: [name] });
  await untilApplied();
  return body;
}

const RULES = ["kv:prefix::read,list", "service:prefix::read", "service:prefix::register", "health:prefix::write"];
const { secret } = await newToken(RULES);

/** Without flags, it renders the template to `out`. */
function watch(name: string, { text = "", command = "true", url = follower.url, token = secret, ...more } = {}) {
  const { cwd = temporaryFolder(), flags = [], source = ["--template", `in:out:${command}`] } = more;
  writeFileSync(join(cwd, "in"), text);
  writeFileSync(join(cwd, "token"), token);
  const child = startCommand(["watch", "--token-file", "token", "--report-as", name, ...flags, ...source], {
    url,
    cwd,
  });
  const read = (file: string) => (existsSync(join(cwd, file)) ? readFileSync(join(cwd, file), "utf8") : undefined);
  const untilFile = async (file: string, equals: string) =>
    until(`${file} is ${equals}`, () => [read(file)], { equals: [equals] });
  return { child, cwd, untilFile, log: logOf(child), [Symbol.dispose]: () => child.kill("SIGKILL") };
}

async function reportOf(name: string) {
  const { instances = [] } = (await admin(`GET /services/${name}?consistent`)).body;
  return instances
    .map(({ id, status, checks }) => `${id.replace(`@${name}`, "")} ${status} ${checks[0].output}`.trim())
    .join();
}

async function untilReport(name: string, report: string) {
  await until(`${name} is ${report}`, async () => reportOf(name), { equals: `${HOST} ${report}`, everyMs: 200 });
}

const untilCritical = async (name: string, why: string) => untilReport(name, `critical ${HOST}: ${why}`);

/** Counts the requests of a watch's reports by their route, such as `heartbeat`, once the agent has responded. */
function tap(url: string) {
  const counts = { register: 0, health: 0, heartbeat: 0 };
  const proxy = proxyOf(url, (request) => {
    const { pathname, search } = new URL(request.url);
    if (request.method !== "PUT") return undefined;
    return fetch(new Request(url + pathname + search, request)).finally(() => (counts[pathname.split("/")[1]] += 1));
  });
  return { url: proxy.url.origin, counts, [Symbol.dispose]: () => void proxy.stop(true) };
}

test.each([
  ["follower", follower],
  ["machine", machine],
])("at a %s, each failure has its place and a fixed cause, and no value", async (name, { url }) => {
  const text = `\n{{ key (key "${name}/which") | parseInt }}\n{{ keyOrDefault "other" "" }}`;
  using watching = watch(name, { text, url, command: "! grep 13 out" });
  await untilCritical(name, "out: a key is missing (in, line 2)");
  await admin(`PUT /kv/${name}/which`, `${name}/a`);
  for (const [value, why] of [
    ["secret", "out: a value is malformed (in, line 2)"],
    ["13", "out: the command exited with 1"],
  ]) {
    await admin(`PUT /kv/${name}/a`, value);
    await untilCritical(name, why);
    await admin(`PUT /kv/${name}/a`, "1");
    await untilReport(name, "passing");
  }
  await admin(`PUT /kv/${name}/which`, "x".repeat(5000));
  await untilCritical(name, "out: data cannot be read (in, line 2)");
  expect(watching.log()).not.toContain("Cannot report");
});

test.each([
  ["before", {}],
  ["after", {}],
  ["after", { Check: { TTL: "1h" } }],
])(
  "an application that registers %s a report with the host's name as its ID keeps its own health: %j",
  async (order, more) => {
    const agent = await startMachine(peers);
    const name = crypto.randomUUID();
    const token = { "x-consul-token": (await newToken(["service:prefix:app-:read,register,deregister"])).secret };
    const register = async (fields) =>
      agent.call("PUT /v1/agent/service/register", { ID: HOST, Port: 80, ...fields }, token);
    const registerOwn = async () => expect((await register({ Name: `app-${name}`, ...more })).text).toBe("");
    if (order === "before") await registerOwn();
    using _ = watch(name, { url: agent.url });
    await untilReport(name, "passing");
    // A denied registration displaces no report.
    for (const fields of [{ Name: name }, { Name: "other" }]) expect((await register(fields)).status).toBe(403);
    expect(await reportOf(name)).toBe(`${HOST} passing`);
    await registerOwn();
    await untilReport(name, "passing");
    const [{ Service, Checks }] = (await admin(`GET /v1/health/service/app-${name}?consistent`)).body;
    const states = Checks.filter(({ ServiceID }) => ServiceID !== "").map(({ Status }) => Status);
    expect([Service.ID, states]).toEqual([HOST, "Check" in more ? ["critical"] : []]);
    await agent.stop();
  },
);

test("a watch of a key reports a missing key and a failed command", async () => {
  using _ = watch("of-key", { source: ["--key", "of-key", "--", "grep", "good"] });
  await untilCritical("of-key", "the key is missing");
  await admin("PUT /kv/of-key", "bad");
  await untilCritical("of-key", "the command exited with 1");
  await admin("PUT /kv/of-key", "good");
  await untilReport("of-key", "passing");
});

test("a change that succeeds adds no entry to the Raft log, and a lost instance comes back", async () => {
  await admin("PUT /kv/quiet", "0");
  using tapped = tap(follower.url);
  using watching = watch("quiet", { text: '{{ key "quiet" }}', command: "cp out loaded", url: tapped.url });
  await until("the first heartbeat", () => tapped.counts.heartbeat);
  const { register, health } = tapped.counts;
  const entriesOfChange = async () => {
    const [value, { heartbeat }] = [crypto.randomUUID(), tapped.counts];
    const { modify_index: first } = (await admin("PUT /kv/quiet", value)).body;
    await watching.untilFile("loaded", value);
    await until("the next heartbeat", () => tapped.counts.heartbeat > heartbeat);
    return (await admin("PUT /kv/unwatched", value)).body.modify_index - first;
  };
  // The cluster writes an entry of its own now and then.
  await until("the change is the only entry", entriesOfChange, { equals: 1 });
  expect(tapped.counts).toMatchObject({ register, health });
  await admin(`DELETE /deregister/quiet?id=${HOST}`);
  await untilReport("quiet", "passing");
});

test("a change of the token registers the instance again, while the watch runs and at a restart", async () => {
  const first = await newToken(RULES);
  using tapped = tap(machine.url);
  using watching = watch("renewed", { url: tapped.url, token: first.secret });
  await until("the first heartbeat", () => tapped.counts.heartbeat);
  const { register } = tapped.counts;
  writeFileSync(join(watching.cwd, "next"), secret);
  renameSync(join(watching.cwd, "next"), join(watching.cwd, "token"));
  await admin(`DELETE /acl/tokens/${first.accessor_id}`);
  await until("it registers", () => tapped.counts.register, { equals: register + 1 });
  watching.child.kill();
  await watching.child.exited;
  using _ = watch("renewed", { url: tapped.url, token: root });
  await until("it registers at its start", () => tapped.counts.register, { equals: register + 2 });
  expect(await reportOf("renewed")).toBe(`${HOST} passing`);
});

test.each([
  ["fail", overloaded],
  ["hang", async () => Promise.withResolvers<Response>().promise],
])("reports that %s hold up no file and no command", async (name, respond) => {
  const proxy = proxyOf(follower.url, ({ url }) => (/\/kv|health\/live/.test(url) ? undefined : respond()));
  using watching = watch(name, {
    text: `{{ key "${name}" }}`,
    command: "cp out loaded",
    url: proxy.url.origin,
    flags: ["--timeout", "1h"],
  });
  for (const value of ["1", "2"]) {
    await admin(`PUT /kv/${name}`, value);
    await watching.untilFile("loaded", value);
  }
  if (name === "fail") await untilLogged(watching, "Cannot report as fail: Too many requests");
  void proxy.stop(true);
});

test.each(RULES.slice(1))("the start fails without %s, but not before its command has ended", async (lacking) => {
  const { secret: token } = await newToken(RULES.filter((rule) => rule !== lacking));
  const [resource, , , capability] = lacking.split(":");
  using watching = watch(`no-${capability}`, { token, command: "sleep 3; touch done", text: "new" });
  expect(await watching.child.exited).toBe(1);
  await untilLogged(watching, new RegExp(`Cannot report as .*${resource}:${capability}`));
  expect(existsSync(join(watching.cwd, "done"))).toBe(true);
});

test("a later denial ends nothing", async () => {
  let isDenied = false;
  const denial = () => Response.json({ error: "permission_denied", message: "Withdrawn" }, { status: 403 });
  using tapped = tap(follower.url);
  const proxy = proxyOf(tapped.url, ({ method }) => (isDenied && method === "PUT" ? denial() : undefined));
  using watching = watch("later", { text: '{{ keyOrDefault "later" "1" | parseInt }}', url: proxy.url.origin });
  await until("the first heartbeat", () => tapped.counts.heartbeat);
  isDenied = true;
  await admin("PUT /kv/later", "wrong");
  await untilLogged(watching, /Withdrawn.*Retrying/);
  isDenied = false;
  await untilCritical("later", "out: a value is malformed (in, line 1)");
  void proxy.stop(true);
});

test.each([
  ["web", [], "needs a name of its own"],
  ["worker", [], "needs a name of its own"],
  ["", [], "must not be empty"],
  ["x", ["--once"], "cannot be used with --once"],
  ["x", ["--datacenter", "dc1"], "cannot be used with --datacenter"],
])("the name %j with the flags %j is rejected", async (name, flags, message) => {
  await admin("PUT /register", { name: "web", port: 80 });
  await admin("PUT /register", { name: "worker", port: 0, ttl: "1h" });
  await untilApplied();
  const before = await reportOf(name || "x");
  using watching = watch(name, { flags });
  expect(await watching.child.exited).toBe(2);
  await untilLogged(watching, message);
  expect(await reportOf(name || "x")).toBe(before);
});

// These cases share one wait for the TTL. It is the last test, as it stops the leader.
test("only a watch that is frozen, cannot read, keeps exiting or hangs turns critical within the TTL", async () => {
  using running = new DisposableStack();
  const forever = 'until [ ! -e "$PWD/in" ] || [ -e go ]; do sleep 1; done';
  let canRead = true;
  const proxy = proxyOf(follower.url, ({ url }) => (!canRead && url.includes("/kv") ? overloaded() : undefined));
  running.defer(() => void proxy.stop(true));
  const text = '{{ keyOrDefault "shared" "" }}';
  const [steady, restarted, exiting, frozen] = ["steady", "restarted", "exiting", "frozen"].map((name) =>
    running.use(watch(name, { text })),
  );
  running.use(watch("blind", { text, url: proxy.url.origin }));
  // The earlier tests have taken the host's ID at this client agent.
  const failing = running.use(watch("failing", { text: "new", command: "false", url: machine.url }));
  for (const name of ["steady", "restarted", "exiting", "frozen", "blind"]) await untilReport(name, "passing");
  await untilCritical("failing", "out: the command exited with 1");
  for (const { child } of [restarted, exiting, failing]) child.kill();
  await Promise.all([restarted, exiting, failing].map(async ({ child }) => child.exited));
  const slow = { text: "newer", command: forever, flags: ["--command-timeout", "1h"] };
  running.use(watch("restarted", slow));
  running.use(watch("failing", { ...slow, url: machine.url }));
  running.use(watch("hung", { text: "new", command: forever }));
  running.use(watch("hung-key", { source: ["--services", "--", "sh", "-c", forever] }));
  await leader.stop();
  await until("a write succeeds", async () => (await admin("PUT /kv/elected", "1")).status, { equals: 200 });
  frozen.child.kill("SIGSTOP");
  canRead = false;
  await admin("PUT /kv/shared", "1");

  const expired = `${HOST} critical no heartbeat for 60000 ms`;
  const reports = async (...names: string[]) => Promise.all(names.map(reportOf));
  const look = async () => {
    // A template that is denied its data, as a service manager starts it again and again.
    using again = watch("exiting", { text: "{{ nodes }}" });
    await again.child.exited;
    expect(await reports("steady", "restarted")).toEqual([`${HOST} passing`, `${HOST} passing`]);
    expect(await reportOf("failing")).toContain("critical");
    return await reports("frozen", "blind", "hung", "hung-key");
  };
  const hangs = (file: string) => `${HOST} critical ${HOST}: ${file}the command hangs`;
  await until("they are critical", look, { equals: [expired, expired, hangs("out: "), hangs("")], everyMs: 3000 });
  expect(await reportOf("exiting")).toContain("critical");
  expect(steady.child.exitCode).toBeNull();
}, 400_000);
