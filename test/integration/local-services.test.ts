import { afterEach, expect, test } from "bun:test";
import { LocalServices } from "../../src/agent/client/local-services.ts";
import { RequestRouter } from "../../src/agent/client/routing.ts";
import { writeForMachine } from "../../src/agent/server/client-agents/node-writes.ts";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { checkInput, createKonsulFsm, instanceInput, nodeInput, registration, rowsOn } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { FRAME_BYTES_MAX } from "../../src/transport/index.ts";

const ends = [];
afterEach(() => ends.splice(0).forEach((end) => end()));

/** The services of the machine `m1`, and servers that take a service with one of the `allowed` tokens. */
function begin(allowed) {
  const machine = { name: "m1", id: "1" };
  const copy = {};
  const apply = (command) => applyNext(copy.fsm, command);
  const list = () => apply({ kind: "registry-machine", ...machine, address: "a", taggedAddresses: [], meta: [] });
  /** A new cluster, whose log begins anew. */
  const found = () => {
    copy.fsm = createKonsulFsm();
    for (const name of ["registry", "services", "stateIndex"])
      Object.defineProperty(copy, name, { get: () => copy.fsm[name], configurable: true });
    apply({ kind: "registry-convert" });
    list();
  };
  found();
  const disk = { isFull: false };
  const write = async (command) =>
    disk.isFull ? { kind: "refused", refusal: { kind: "disk-full" } } : { kind: "done", result: apply(command) };
  const authorize = async (token) => (allowed.has(token) ? undefined : "not allowed");
  const server = {
    call: async (_, body) =>
      body.length < FRAME_BYTES_MAX
        ? { kind: "answer", body: await writeForMachine({ fsm: copy.fsm, write }, { agent: machine, body, authorize }) }
        : { kind: "not-sent" },
  };
  const saved = { commands: [], tokens: new Map(), agreed: new Set() };
  const save = ({ commands, tokens, agreed }) => Object.assign(saved, { commands, agreed, tokens: new Map(tokens) });
  /** The agent begins, with what it remembers. */
  const start = () => {
    const own = new LocalServices({
      clock: createSystemClock(),
      self: "1~1",
      name: "m1",
      limits: { requestTimeoutMs: 1000, waitMsMax: 1000, watchersMax: 10 },
      link: { server, serverUntil: async () => server },
      copy,
      memory: { isReady: true, ...saved, save },
      onRefused: () => undefined,
    });
    ends.push(() => own.stop());
    return own;
  };
  const own = start();
  const register = async (id, secret) =>
    (await own.write(registration(nodeInput("m1"), { service: service(id), checks: [alive(id)] }), { secret })).kind;
  /** Compares what is here with what the servers know. */
  const compare = async (agent = own) => {
    agent.onListed(true);
    await agent.write({ kind: "registry-report", results: [] });
  };
  const known = () => rowsOn(copy.registry, "m1").instances.map(({ id }) => id);
  const maintained = () => rowsOn(copy.registry, "m1").checks.flatMap(({ id, type }) => (type === "" ? [] : [id]));
  return { own, start, disk, apply, list, found, register, compare, known, maintained, saved };
}

const service = (id) => instanceInput(id, { id, origin: "agent" });
const alive = (id) => checkInput(`alive-${id}`, { serviceId: id, status: "passing" });

test("a refused registration takes back nothing but itself", async () => {
  const allowed = new Set(["a"]);
  const { own, register, compare, known } = begin(allowed);
  const file = createKonsulFsm({ onlyNode: "m1" });
  applyNext(file, { kind: "registry-convert" });
  applyNext(file, registration(nodeInput("m1"), { service: { ...service("db"), origin: "file" }, checks: [] }));
  await own.declare({ rows: rowsOn(file.registry, "m1"), tokens: new Map([["db", "later"]]) });
  expect(await register("web", "wrong")).toBe("refused");
  expect(known()).toEqual([]);
  allowed.add("later");
  await compare();
  expect(known()).toEqual(["db"]);
});

test("a service is registered again with the token that registered it, whoever reports about it", async () => {
  const allowed = new Set(["a"]);
  const { own, apply, register, compare, known, list } = begin(allowed);
  expect(await register("web", "a")).toBe("done");
  const result = { node: "m1", checkId: "alive-web", status: "warning", output: "slow", isExpiry: false };
  expect((await own.write({ kind: "registry-report", results: [result] }, { secret: "of a watcher" })).kind).toBe(
    "done",
  );
  allowed.add("of an operator");
  const maintain = async (secret) => {
    const checks = [checkInput(`by ${secret}`, { serviceId: "web", status: "critical" })];
    return (await own.write(registration(nodeInput("m1"), { checks }), { secret })).kind;
  };
  expect([await maintain("of an operator"), await maintain("wrong")]).toEqual(["done", "refused"]);
  allowed.delete("of an operator");
  apply({ kind: "registry-deregister", node: "m1" });
  list();
  await compare();
  expect(known()).toEqual(["web"]);
});

test("nothing is remembered of services that are gone", async () => {
  const { own, register, saved } = begin(new Set(["a"]));
  for (const id of ["web-1", "web-2"]) await register(id, "a");
  expect([...saved.tokens.keys()]).toEqual(["web-1", "web-2"]);
  await own.write({ kind: "registry-deregister", node: "m1", serviceId: "web-1" });
  expect([...saved.tokens.keys()]).toEqual(["web-2"]);
});

test("the servers learn of all services, however much their checks say", async () => {
  const { own, known } = begin(new Set(["a"]));
  const file = createKonsulFsm({ onlyNode: "m1" });
  applyNext(file, { kind: "registry-convert" });
  const ids = Array.from({ length: 150 }, (_, at) => `web-${at}`);
  for (const id of ids) {
    const checks = [checkInput(`alive-${id}`, { serviceId: id, status: "passing", output: "x".repeat(60_000) })];
    applyNext(file, registration(nodeInput("m1"), { service: { ...service(id), origin: "file" }, checks }));
  }
  await own.declare({ rows: rowsOn(file.registry, "m1"), tokens: new Map(ids.map((id) => [id, "a"])) });
  expect(known()).toHaveLength(150);
});

test("the services are there in a new cluster, too, whose indexes are lower", async () => {
  const { own, found, register, compare, known } = begin(new Set(["a"]));
  for (let at = 0; at < 5; at += 1) await register(`web-${at}`, "a");
  found();
  new RequestRouter({ services: { own } }).forgetWrites();
  await compare();
  expect(known()).toHaveLength(5);
});

const MAINTENANCE = ["_node_maintenance", "_service_maintenance:web"];
const begun = (id) =>
  checkInput(id, { type: "maintenance", status: "critical", serviceId: id.split(":")[1] ?? "", notes: "disk" });

test("a maintenance begins and ends also where the agent starts again before the servers know it", async () => {
  for (const id of MAINTENANCE) {
    const { own, start, disk, register, compare, maintained } = begin(new Set(["a", ""]));
    await register("web", "a");
    disk.isFull = true;
    await own.write(registration(nodeInput("m1"), { checks: [begun(id)] }));
    own.stop();
    disk.isFull = false;
    const second = start();
    await compare(second);
    expect(maintained()).toEqual([id]);
    disk.isFull = true;
    await second.write({ kind: "registry-deregister", node: "m1", checkId: id });
    second.stop();
    disk.isFull = false;
    await compare(start());
    expect(maintained()).toEqual([]);
  }
});

test("a maintenance goes on where the servers have forgotten the machine meanwhile", async () => {
  for (const id of MAINTENANCE) {
    const { own, apply, list, register, compare, maintained } = begin(new Set(["a", ""]));
    await register("web", "a");
    await own.write(registration(nodeInput("m1"), { checks: [begun(id)] }));
    expect(maintained()).toEqual([id]);
    apply({ kind: "registry-deregister", node: "m1" });
    list();
    await compare();
    expect(maintained()).toEqual([id]);
  }
});
