import { describe, expect, spyOn, test } from "bun:test";
import type { Clock } from "../../base/index.ts";
import {
  checkDefinition,
  checkInput,
  instanceInput,
  nodeInput,
  registration,
  createKonsulFsm,
  encodeCommand,
  type ActiveCheck,
  type Command,
  type KonsulFsm,
} from "../../fsm/index.ts";
import type { WriteOutcome } from "../outcome.ts";
import { RegistryKeeper } from "./registry-keeper.ts";

/** A cluster of one whose clock and leadership the test moves. */
class World {
  readonly fsm: KonsulFsm = createKonsulFsm();
  readonly registry: RegistryKeeper;
  now = 1000;
  isLeading = true;
  isSettled = true;
  term = 1;
  entries = 0;
  /** Duration of a write. Writes that begin together end together. */
  writeMs = 0;

  constructor() {
    const clock: Clock = {
      now: () => this.now,
      wall: () => this.now,
      at: () => ({ cancel: () => undefined }),
      defer: () => undefined,
    };
    this.registry = new RegistryKeeper({
      clusterVersion: () => 8,
      fsm: this.fsm,
      clock,
      leadingTerm: () => (this.isLeading ? this.term : undefined),
      isSettled: () => this.isSettled,
      confirm: async () => Promise.resolve(undefined),
      write: async (command) => {
        const end = this.now + this.writeMs;
        await Promise.resolve();
        this.now = Math.max(this.now, end);
        return this.write(command);
      },
    });
  }

  write(command: Command): Extract<WriteOutcome, { kind: "done" }> {
    this.entries += 1;
    const index = this.fsm.appliedIndex + 1;
    const result = this.fsm.apply({ index, kind: "command", time: this.now, data: encodeCommand(command) });
    return { kind: "done", index, result };
  }

  register(ttlMs: number, deregisterAfterMs = 0, checks: readonly ActiveCheck[] = [], id = "1"): void {
    const kind = "service-register-checked";
    const instance = { address: "a", port: 1, tags: [], meta: [], weight: 1, ttlMs, deregisterAfterMs, checks };
    this.write({ kind, name: "web", id, instance });
  }

  /** Time passes as it does for a live process: a sweep every 200 ms. */
  async pass(ms: number): Promise<void> {
    for (const end = this.now + ms; this.now < end;) {
      this.now = Math.min(end, this.now + 200);
      await this.registry.leading.poll();
    }
  }

  get status(): string | undefined {
    return this.fsm.services.get("web", "1")?.status;
  }
}

describe("an instance with a TTL", () => {
  test("turns critical after its TTL and not before, and passes again with a heartbeat", async () => {
    const world = new World();
    world.register(5000);
    await world.pass(4999);
    expect(world.status).toBe("passing");
    await world.pass(201);
    expect(world.status).toBe("critical");
    expect(await world.registry.heartbeat("web", "1")).toEqual({ kind: "renewed", status: "passing" });
    expect(world.status).toBe("passing");
  });

  test("keeps a warning that is reported repeatedly, and turns critical when the reports stop", async () => {
    const world = new World();
    world.register(5000, 8000);
    const seen = new Set<string | undefined>();
    for (let second = 0; second < 12; second += 1) {
      world.registry.onWarning("web", "1");
      world.write({ kind: "service-status", updates: [{ name: "web", id: "1", status: "warning", output: "slow" }] });
      await world.pass(1000);
      seen.add(world.status);
    }
    expect([...seen]).toEqual(["warning"]);
    await world.pass(4201);
    expect(world.status).toBe("critical");
  });

  test("expires however often the result of another check changes", async () => {
    const world = new World();
    const check = { name: "h", kind: "tcp", target: "a:1", intervalMs: 1000, timeoutMs: 1000 } as const;
    world.register(5000, 0, [{ ...check, successThreshold: 1, failureThreshold: 1 }]);
    const since = world.fsm.appliedIndex;
    await world.pass(200);
    for (let second = 0; second < 6; second += 1) {
      const status = second % 2 === 0 ? "passing" : "critical";
      const update = { name: "web", id: "1", check: "h", since, status, output: "" } as const;
      world.write({ kind: "service-checked", updates: [update] });
      await world.pass(1000);
    }
    expect(world.status).toBe("critical");
  });

  test("gets its full TTL when it registers again, also with fewer checks", async () => {
    const world = new World();
    const terms = { kind: "tcp", target: "a:1", intervalMs: 1000, timeoutMs: 1000 } as const;
    const second = { ...terms, name: "2", successThreshold: 1, failureThreshold: 1 };
    world.register(5000, 10_000, [{ ...second, name: "1" }, second]);
    const since = world.fsm.appliedIndex;
    const update = { name: "web", id: "1", check: "1", since, status: "passing", output: "" } as const;
    world.write({ kind: "service-checked", updates: [update] });
    await world.pass(9800);
    expect(world.status).toBe("critical");
    world.register(5000, 10_000, [second]);
    await world.pass(4800);
    expect(world.status).toBe("passing");
  });

  test("is deregistered for missing heartbeats only after its TTL expired, whatever its checks say", async () => {
    const world = new World();
    const times = { intervalMs: 1000, timeoutMs: 500, successThreshold: 1, failureThreshold: 1 };
    world.register(5000, 5000, [{ name: "up", kind: "http", target: "http://a/", ...times }]);
    await world.pass(5200);
    expect(world.status).toBe("critical");
    await world.registry.heartbeat("web", "1");
    await world.pass(4000);
    expect(world.status).toBe("passing");
  });

  test("is renewed by heartbeats that cost no log entry", async () => {
    const world = new World();
    world.register(5000);
    await world.pass(200);
    const before = world.entries;
    for (let beat = 0; beat < 10; beat += 1) {
      await world.pass(4000);
      await world.registry.heartbeat("web", "1");
    }
    expect([world.status, world.entries]).toEqual(["passing", before]);
  });

  test("has its full TTL again under a new leader", async () => {
    const world = new World();
    world.register(5000);
    await world.pass(4000);
    world.isLeading = false;
    await world.pass(4000);
    world.isLeading = true;
    await world.pass(4900);
    expect(world.status).toBe("passing");
    await world.pass(600);
    expect(world.status).toBe("critical");
  });

  test("is not charged for a pause of the leader's own process", async () => {
    const world = new World();
    world.register(5000);
    await world.pass(1000);
    world.now += 60_000;
    await world.registry.leading.poll();
    expect(world.status).toBe("passing");
    await world.pass(4500);
    expect(world.status).toBe("critical");
  });

  test("is deregistered later by the time in which the leader served nobody, and no election restarts the count", async () => {
    const world = new World();
    world.register(5000, 10_000);
    await world.pass(9000);
    world.term += 1;
    world.isSettled = false;
    await world.pass(60_000);
    world.isSettled = true;
    await world.pass(2000);
    world.term += 1;
    await world.pass(4000);
    expect(world.status).toBe("critical");
    await world.pass(800);
    expect(world.status).toBeUndefined();
  });

  test("is deregistered when heartbeats are missing for longer than allowed", async () => {
    const world = new World();
    world.register(5000, 10_000);
    await world.pass(14_800);
    expect(world.status).toBe("critical");
    await world.pass(800);
    expect(world.status).toBeUndefined();
    expect(await world.registry.heartbeat("web", "1")).toEqual({ kind: "not-found" });
  });
});

describe("an instance that is critical", () => {
  const check = {
    name: "up",
    kind: "tcp",
    target: "a:1",
    intervalMs: 1000,
    timeoutMs: 500,
    successThreshold: 1,
    failureThreshold: 1,
  } as const;
  const report = (world: World, status: "passing" | "critical", name = "up", since = 0): void => {
    world.write({
      kind: "service-checked",
      updates: [{ name: "web", id: "1", check: name, since, status, output: status }],
    });
  };

  test("is removed in time under leaders that come and go, and though another check changes", async () => {
    const world = new World();
    await world.pass(400);
    world.register(0, 8000, [{ ...check, name: "b" }, check]);
    const since = world.fsm.appliedIndex;
    report(world, "critical", "up", since);
    const began = world.now;
    for (let second = 0; world.status !== undefined && second < 20; second += 1) {
      report(world, second % 2 === 0 ? "critical" : "passing", "b", since);
      if (second % 3 === 0) world.term += 1;
      await world.pass(1000);
    }
    expect([world.fsm.registry.isConverted, world.fsm.acl.isIndexKept]).toEqual([true, true]);
    expect(world.now - began).toBeGreaterThanOrEqual(8000);
    expect(world.now - began).toBeLessThanOrEqual(10_000);
  });

  test("is deregistered for a failing check despite heartbeats, but not for a check that has never run", async () => {
    const world = new World();
    await world.pass(400);
    world.register(5000, 6000, [check]);
    const since = world.fsm.appliedIndex;
    const live = async (): Promise<void> => {
      for (let beat = 0; beat < 4; beat += 1) {
        await world.registry.heartbeat("web", "1");
        await world.pass(2000);
      }
    };
    await live();
    expect(world.status).toBe("passing");
    report(world, "critical", "up", since);
    await live();
    expect(world.status).toBeUndefined();
  });

  test("and has a TTL but no deregistration timeout is deregistered only for missing heartbeats", async () => {
    const world = new World();
    await world.pass(400);
    const instance = {
      address: "a",
      port: 1,
      tags: [],
      meta: [],
      weight: 1,
      ttlMs: 5000,
      deregisterAfterMs: 6000,
      checks: [check],
    };
    world.write({ kind: "service-register", name: "web", id: "1", instance });
    const since = world.fsm.appliedIndex;
    report(world, "critical", "up", since);
    for (let beat = 0; beat < 10; beat += 1) {
      await world.registry.heartbeat("web", "1");
      await world.pass(2000);
    }
    expect(world.fsm.services.get("web", "1")).toMatchObject({ status: "passing", deregisterAfterMs: 6000 });
    await world.pass(15_000);
    expect(world.status).toBeUndefined();
  });
});

test("an instance is removed for a check with a limit of its own, but not while no server may run that check", async () => {
  const world = new World();
  await world.pass(400);
  const definition = checkDefinition({ kind: "http", deregisterAfterMs: 6000 });
  for (const [name, output] of [
    ["found", "refused"],
    ["unrun", "not checked any more by n2: it may not"],
  ] as const) {
    const checks = [checkInput(`${name} up`, { serviceId: name, definition, runner: "node", output })];
    world.write(registration(nodeInput("n1"), { service: instanceInput(name), checks }));
  }
  await world.pass(8000);
  expect(["found", "unrun"].map((name) => world.fsm.registry.instanceOn("n1", name) !== undefined)).toEqual([
    false,
    true,
  ]);
});

test("a client agent handles the TTLs and deregistration of its node's instances, also if it started later", async () => {
  const world = new World();
  await world.pass(400);
  const checks = [
    checkInput("alive", {
      serviceId: "web",
      definition: checkDefinition({ kind: "ttl", ttlMs: 1000, deregisterAfterMs: 1 }),
    }),
  ];
  const web = {
    service: instanceInput("web"),
    checks: checks.map((check) => ({ ...check, status: "passing" as const })),
  };
  for (const node of ["early", "late"]) {
    const machine = {
      kind: "registry-machine",
      name: node,
      id: node,
      address: "a",
      taggedAddresses: [],
      meta: [],
    } as const;
    if (node === "early") world.write(machine);
    world.write(registration(nodeInput(node), { ...web, skipNodeUpdate: true }));
    if (node === "late") world.write(machine);
  }
  await world.pass(8000);
  expect(world.fsm.registry.instancesOf("web").map(({ status }) => status)).toEqual(["passing", "passing"]);
});

test("an instance in maintenance is not removed, and has its full time afterwards", async () => {
  const world = new World();
  await world.pass(400);
  world.register(2000, 4000);
  const { node, id: serviceId } = world.fsm.registry.instance("web", "1").instance;
  const repair = checkInput("repair", { serviceId, type: "maintenance", status: "critical" });
  world.write(registration(nodeInput(node), { checks: [repair], skipNodeUpdate: true }));
  await world.pass(20_000);
  expect(world.status).toBe("critical");
  world.write({ kind: "registry-deregister", node, checkId: "repair" });
  await world.pass(3000);
  expect(world.status).toBe("critical");
  await world.pass(2000);
  expect(world.status).toBeUndefined();
});

test("check updates through Consul's API cost a log entry only if they change something", async () => {
  const world = new World();
  await world.pass(400);
  const definition = checkDefinition({ kind: "ttl", ttlMs: 5000 });
  const checks = [checkInput("alive", { definition, runner: "node", type: "ttl" })];
  world.write(registration(nodeInput("n1"), { checks }));
  const say = async (status: "passing" | "critical", output = ""): Promise<unknown> =>
    world.registry.report({ node: "n1", checkId: "alive", status, output });
  expect(await say("passing", "at 1")).toEqual({ kind: "renewed", status: "passing" });
  const before = world.entries;
  for (let beat = 2; beat < 10; beat += 1) {
    await world.pass(4000);
    await say("passing", `at ${beat}`);
  }
  expect(world.entries).toBe(before);
  await world.pass(5400);
  expect(world.fsm.registry.checkOn("n1", "alive")).toMatchObject({
    status: "critical",
    output: "TTL expired",
    isExpired: true,
  });
  await say("passing");
  expect(world.fsm.registry.checkOn("n1", "alive")).toMatchObject({ status: "passing", isExpired: false });
  expect(await world.registry.report({ node: "n1", checkId: "none", status: "passing", output: "" })).toEqual({
    kind: "not-found",
  });
});

test("TTLs expire in time while many instances are being deregistered", async () => {
  const world = new World();
  for (let count = 0; count < 500; count += 1) world.register(1000, 2000, [], `gone ${count}`);
  await world.pass(1800);
  world.register(1000);
  world.writeMs = 5;
  const since = world.now;
  while (world.status === "passing") await world.pass(200);
  expect(world.now - since).toBeLessThan(1500);
});

test("a heartbeat that races with the deregistration of its instance returns not-found", async () => {
  const world = new World();
  world.register(1000, 10_000);
  await world.pass(2000);
  expect(world.status).toBe("critical");
  const beat = world.registry.heartbeat("web", "1");
  // Precedes, in the log, the entry that the heartbeat is about to write.
  world.write({ kind: "service-deregister", name: "web", id: "1" });
  expect(await beat).toEqual({ kind: "not-found" });
  const meeting = new World();
  meeting.register(1000, 10_000);
  await meeting.pass(2000);
  const original = meeting.write.bind(meeting);
  meeting.write = (command) => {
    original({ kind: "service-deregister", name: "web", id: "1" });
    return original(command);
  };
  expect(await meeting.registry.heartbeat("web", "1")).toEqual({ kind: "not-found" });
});

test("a new leader loads many instances in batches, and all TTLs count from the start of its term", async () => {
  const world = new World();
  world.isLeading = false;
  await world.pass(200);
  const ids = Array.from({ length: 2600 }, (_, at) => String(at));
  for (const id of ids) world.register(2000, 0, [], id);
  const countCritical = (): number =>
    ids.filter((id) => world.fsm.services.get("web", id)?.status === "critical").length;
  const learned = spyOn(world.fsm.registry, "checksBehind");
  world.isLeading = true;
  const steps: number[] = [];
  for (let poll = 0; poll < 3; poll += 1) {
    learned.mockClear();
    await world.pass(200);
    steps.push(learned.mock.results.flatMap(({ value }) => value).length);
  }
  expect(steps).toEqual([2500, 100, 0]);
  await world.pass(1400);
  expect(countCritical()).toBe(0);
  await world.pass(200 * 6);
  expect(countCritical()).toBe(ids.length);
});
