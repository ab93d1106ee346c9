// The overview, the history, the service list and the CLI agree on what failed, why, and since when.
import { afterEach, expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { konsul } from "../cli/command.ts";
import { SEED } from "../fuzz.ts";
import { until } from "../until.ts";
import { startAgent, startCluster, startMachine, stopAgents, untilBody } from "./agent.ts";

afterEach(stopAgents);

/** A server whose catalog the test writes. Each write has a later time than the one before. */
async function start(settings = {}) {
  const agent = await startAgent(settings);
  const token = settings["acl.enabled"] === true ? (await agent.call("POST /acl/bootstrap")).body.secret : "";
  const root = token === "" ? {} : { "x-konsul-token": token };
  const get = async (path, headers = root) => (await agent.call(`GET ${path}`, undefined, headers)).body;
  const put = async (path, body) => {
    await Bun.sleep(3);
    const { status, body: response } = await agent.call(`PUT ${path}`, body, root);
    expect([path, status]).toEqual([path, 200]);
    return response;
  };
  const check = async (Node, Check) => put("/v1/catalog/register", { Node, SkipNodeUpdate: true, Check });
  return {
    get,
    put,
    register: async (Node, ...services) => {
      for (const Service of services)
        await put("/v1/catalog/register", {
          Node,
          Address: "10.0.0.1",
          Service: { Service, ID: `${Service}@${Node}` },
        });
    },
    report: async (service, node, Status, Output = "") =>
      check(node, { CheckID: `check-${service}`, Name: "ttl", ServiceID: `${service}@${node}`, Status, Output }),
    setNode: async (node, Status) => check(node, { CheckID: "serfHealth", Name: "Serf", Status }),
    maintain: async (Node, Notes) =>
      Notes === undefined
        ? put("/v1/catalog/deregister", { Node, CheckID: "_node_maintenance" })
        : check(Node, {
            CheckID: "_node_maintenance",
            Name: "Maintenance",
            Type: "maintenance",
            Status: "critical",
            Notes,
          }),
    status: async () => (await konsul(["cluster", "status"], { url: agent.url })).out,
  };
}

const names = (services) => services.map(({ name }) => name);
const summary = ({ cause, down, hurt, to }) => [cause.name, down, hurt, to === null ? "ongoing" : "over"];

test("an unreachable node's incident starts with the node's failure, and earlier failures stay separate", async () => {
  const { get, put, register, report, setNode, status } = await start();
  await register("m1", "a", "b", "c", "d", "e", "pay");
  await register("s1", "a", "b", "c", "pay");
  await register("s2", "pay");
  await report("e", "m1", "critical", "connection refused");
  await put("/kv/config/a/x", "1");
  await report("a", "s1", "critical", "out of memory");
  await report("pay", "s1", "critical", "pool exhausted");
  await setNode("m1", "critical");

  const { verdict, counts, incidents, items } = await get("/cluster/attention");
  expect([verdict.title, counts.down, counts.hurt]).toEqual(["3 services down, 3 degraded", 3, 3]);
  expect(verdict.text).not.toContain("m1");
  expect(incidents).toMatchObject([{ cause: { kind: "machine", name: "m1" }, before: [] }]);
  const [{ since, down, hurt }] = incidents;
  expect([names(down), names(hurt)]).toEqual([
    ["a", "d"],
    ["b", "c", "pay"],
  ]);
  const separate = items.filter((item) => item.in_incident === false);
  expect(separate).toMatchObject([
    { title: "e is down: its instance is critical", text: "connection refused.", stale_since: since },
    {
      title: "a: instance a@s1 is critical",
      text: expect.stringContaining("out of memory"),
      before: [{ key: "config/a/x" }],
    },
    { subject: { service: "pay" }, text: expect.stringContaining("pool exhausted") },
  ]);
  expect(separate.filter((item) => item.since >= since)).toEqual([]);
  const lines = (await status()).split("\n");
  expect(lines[0]).toStartWith("3 services down, 3 degraded.");
  expect(lines).toContainEqual(
    expect.stringMatching(/^Node m1 is unreachable since .* 2 down: a, d\. 3 degraded: b, c, pay\.$/),
  );
  expect(lines).toContainEqual(expect.stringContaining("config/a/x was created at"));

  const past = await get("/changes?outages&with_changes&since=1h");
  expect(past.incidents.map(summary)).toEqual([
    ["m1", ["a", "d"], ["b", "c", "pay"], "ongoing"],
    ["pool exhausted", [], ["pay"], "ongoing"],
    ["out of memory", ["a"], [], "ongoing"],
    ["connection refused", ["e"], [], "ongoing"],
  ]);
  expect(past.incidents[0].before).toEqual([]);
  expect(past.incidents[0].from > past.incidents[1].from).toBe(true);
  const ofNode = past.outages.filter(({ cause }) => cause.kind === "machine");
  expect(ofNode.map(({ service }) => service).toSorted()).toEqual(["a", "b", "c", "d", "pay"]);

  await setNode("m1", "passing");
  expect((await get("/cluster/attention")).verdict.title).toBe("1 service down, 2 degraded");
  const { incidents: later } = await get("/changes?outages&since=1h&service=e");
  expect(later.map(summary)).toEqual([["connection refused", ["e"], [], "ongoing"]]);
});

test("all changes around an outage are listed with their diffs, also those that were reverted", async () => {
  const { get, put, register, report } = await start();
  await register("m1", "pay");
  const yaml = (timeout, retries) => `port: 80\ntimeout: ${timeout}\nlog: info\nretries: ${retries}`;
  await put("/kv/config/pay/app.yaml", yaml("5s", 3));
  for (const size of ["40", "4", "40", "2"]) await put("/kv/config/pay/db/pool_size", size);
  await put("/kv/config/pay/app.yaml", yaml("50ms", 0));
  await put("/kv/config/payroll", "1");
  for (let count = 0; count < 8; count += 1) await put("/kv/counter", String(count));
  await report("pay", "m1", "critical", "timeout");
  const [{ before }] = (await get("/cluster/attention")).items;
  expect(before.map(({ key, service, is_latest }) => [key.split("/").at(-1), service, is_latest])).toEqual([
    ["app.yaml", "pay", true],
    ["pool_size", "pay", true],
    ...Array.from({ length: 3 }, () => ["pool_size", "pay", false]),
    ["app.yaml", "pay", false],
    ["payroll", "", true],
  ]);
  expect(before.slice(0, 2)).toMatchObject([
    { diff: ["-timeout: 5s", "+timeout: 50ms", "-retries: 3", "+retries: 0"] },
    { was: "40", now: "2" },
  ]);

  await put("/kv/config/pay/app.yaml", yaml("5s", 0));
  await report("pay", "m1", "passing");
  await put("/kv/config/pay/later", "1");
  const [outage] = (await get("/changes?outages&with_changes&since=1h")).incidents;
  expect(outage.before.map(({ index }) => index)).toEqual(before.map(({ index }) => index));
  expect(outage.during).toMatchObject([{ diff: ["-timeout: 50ms", "+timeout: 5s"] }]);
  const { changes } = await get("/changes?service=pay&since=1h");
  expect([changes.length, changes[0].key]).toEqual([8, "config/pay/later"]);
  for (const query of ["service=", "service=pay&prefix=a", "with_changes&since=1h"])
    expect([query, (await get(`/changes?${query}`)).error]).toEqual([query, "bad_request"]);
});

test("an outage has the check's result as its reason, and a new instance that passes is no outage", async () => {
  const { get, put } = await start({ "checks.allow": ["127.0.0.0/8"] });
  const listen = () => Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
  using open = listen();
  const closed = listen();
  const ports = { good: open.port, bad: closed.port };
  closed.stop(true);
  for (const [name, port] of Object.entries(ports))
    await put("/register", {
      name,
      address: "127.0.0.1",
      port,
      checks: [{ tcp: `127.0.0.1:${port}`, interval: "1s" }],
    });
  await until("both checks have run", async () => (await get("/cluster/attention")).items, {
    is: (items) => items.length === 1 && items[0].text.includes("refused"),
  });
  const reasons = async () =>
    (await get("/changes?outages&since=1h")).outages.map(({ service, output }) => [service, output]);
  expect(await reasons()).toEqual([["bad", expect.stringContaining("refused")]]);
  await put("/register", { name: "bad", address: "127.0.0.1", port: 80 });
  expect(await reasons()).toEqual([["bad", expect.stringContaining("refused")]]);
});

test("the services that lose their last instance by a maintenance are named before, during and after it", async () => {
  const { peers, leader } = await startCluster({ "dns.port": 0 }, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  for (const name of ["only", "both", "other-fails"]) await machine.call("PUT /register", { name, id: "1", port: 80 });
  for (const name of ["both", "other-fails"])
    await leader.call("PUT /register", { name, id: "2", address: "10.0.0.2", port: 80 });
  await untilBody(leader, "GET /machines", ({ machines }) => machines[0]?.instances === 3);
  await leader.call("PUT /health/check/service:other-fails:2", { status: "critical" });
  const get = async (path) => (await leader.call(`GET ${path}`)).body;
  const impact = async () => [
    (await get("/machines/m1")).last_instance_of,
    (await get("/machines")).machines[0].last_instance_of,
  ];
  const lost = ["only", "other-fails"];
  expect(await impact()).toEqual([lost, lost]);

  await machine.call("PUT /v1/agent/maintenance?enable=true&reason=new%20disk");
  const { verdict, counts, items } = await untilBody(
    leader,
    "GET /cluster/attention",
    (body) => body.counts.unavailable > 0,
  );
  expect(await impact()).toEqual([lost, lost]);
  expect(counts).toEqual({ down: 1, hurt: 0, unavailable: 1, warning: 0, maintenance: 1 });
  expect(verdict.text).toContain("No usable instance due to maintenance: only. Node m1 is in maintenance.");
  const text = "Reason: new disk. No usable instance: only, other-fails.";
  expect(items.at(-1)).toMatchObject({ kind: "machine_maintenance", subject: { machine: "m1" }, text });
  expect((await konsul(["cluster", "status"], { url: leader.url })).out).toContain(
    `Node m1 is in maintenance. ${text}`,
  );
  expect((await konsul(["machine", "list"], { url: leader.url })).out).toMatch(
    /^m1 .*in maintenance \(new disk\); no usable instance: only, other-fails$/m,
  );

  await machine.call("PUT /v1/agent/maintenance?enable=false");
  await untilBody(leader, "GET /cluster/attention", (body) => body.counts.unavailable === 0);
  expect((await get("/changes?outages&since=1h")).incidents).toContainEqual(
    expect.objectContaining({
      cause: { kind: "machine_maintenance", name: "m1" },
      unavailable: lost,
      to: expect.any(String),
    }),
  );
  await leader.call("PUT /services/only/maintenance?id=1&enable=true");
  expect((await get("/cluster/attention")).items.at(-1).title).toBe("only has no usable instance");
});

test("a token gets the incidents, counts and changes of the services and keys that it may read", async () => {
  const { get, put, register, report, maintain } = await start({ "acl.enabled": true });
  await register("m1", "secret-1", "secret-2", "web");
  await register("hidden-node", "secret-3");
  for (const key of ["config/web/port", "secret/web"]) await put(`/kv/${key}`, "1");
  for (const [at, name] of ["secret-1", "secret-2", "web"].entries())
    await report(name, "m1", "critical", `code ${7770 + at}`);
  await maintain("hidden-node", "secret");
  const rules = [
    { resource: "service", prefix: "web", capabilities: ["read"] },
    { resource: "kv", prefix: "config/", capabilities: ["read"] },
  ];
  await put("/acl/policies/web", { rules });

  const own = { "x-konsul-token": (await put("/v1/acl/token", { Policies: [{ Name: "web" }] })).SecretID };
  for (const path of ["/cluster/attention", "/changes?outages&with_changes&since=1h", "/changes?service=web"]) {
    expect(JSON.stringify(await get(path))).toContain("secret/web");
    const text = JSON.stringify(await get(path, own));
    expect(text).toContain("config/web/port");
    expect(text).not.toMatch(/secret|hidden|code 777[01]/);
  }
  expect((await get("/cluster/attention", own)).verdict.title).toBe("web is down");
});

test(`after any failures, recoveries and maintenance, all views agree with a model (seed ${SEED})`, async () => {
  const { get, register, report, setNode, maintain } = await start();
  const random = createPrng(SEED);

  const placement = { m1: ["a", "b", "c"], m2: ["b", "c", "d"], m3: ["c"] };
  for (const [node, services] of Object.entries(placement)) await register(node, ...services);
  const instances = Object.entries(placement).flatMap(([node, services]) =>
    services.map((service) => ({ node, service })),
  );
  /** The step at which a node died, or a check failed. */
  const failedAt = new Map<string, number>();
  const drained = new Set<string>();
  for (let step = 0; step < 60; step += 1) {
    const { node, service } = random.pick(instances);
    const what = random.pick(["check", "check", "check", "node", "node", "maintenance"]);
    const id = what === "node" ? node : `${service}@${node}`;
    if (what === "maintenance") await maintain(node, drained.delete(node) ? undefined : (drained.add(node), "planned"));
    else {
      const status = failedAt.delete(id) ? "passing" : (failedAt.set(id, step), "critical");
      await (what === "node" ? setNode(node, status) : report(service, node, status, `${service} fails`));
    }

    const causes = instances.map((one) => {
      const [own = Infinity, dead = Infinity] = [failedAt.get(`${one.service}@${one.node}`), failedAt.get(one.node)];
      const cause = drained.has(one.node)
        ? "maintenance"
        : dead < own
          ? one.node
          : own < dead
            ? `${one.service} fails`
            : "";
      return { service: one.service, cause };
    });
    const failing = causes.filter(({ cause }) => cause !== "" && cause !== "maintenance");
    const stateOf = (name) => (causes.some((one) => one.service === name && one.cause === "") ? "hurt" : "down");
    const expected = new Set(failing.map((one) => `${one.cause}: ${one.service} ${stateOf(one.service)}`));
    const [now, past, list] = await Promise.all(
      ["/cluster/attention", "/changes?outages&since=1h", "/services/?detail"].map(async (path) => get(path)),
    );
    const rows = (cause, down, hurt) => [
      ...down.map((name) => `${cause}: ${name} down`),
      ...hurt.map((name) => `${cause}: ${name} hurt`),
    ];
    const overview = [
      ...now.incidents.flatMap(({ cause, down, hurt }) => rows(cause.name, names(down), names(hurt))),
      ...now.items
        .filter((item) => item.in_incident === false)
        .map(({ text, subject, state }) => `${text.split(".")[0]}: ${subject.service} ${state}`),
    ];
    const history = past.incidents
      .filter(({ to }) => to === null)
      .flatMap(({ cause, down, hurt }) => rows(cause.name, down, hurt));
    expect([step, new Set(overview), history.toSorted()]).toEqual([step, expected, [...expected].toSorted()]);
    for (const state of ["down", "hurt"]) {
      const count = new Set(failing.map((one) => one.service).filter((name) => stateOf(name) === state)).size;
      expect([step, now.counts[state], list.services.filter((one) => one.state === state).length]).toEqual([
        step,
        count,
        count,
      ]);
    }
  }
});
