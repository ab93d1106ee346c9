import { describe, expect, test } from "bun:test";
import { ChangeSignal, type Clock } from "../base/index.ts";
import {
  checkDefinition,
  checkInput,
  nodeInput,
  registration,
  createKonsulFsm,
  encodeCommand,
  overallStatus,
  type ActiveCheck,
  type Command,
} from "../fsm/index.ts";
import { CheckRunner } from "./check-runner.ts";
import type { ProbeResult } from "./probe-result.ts";
import type { NotRun, Probe } from "./probe.ts";

/** A cluster of one whose clock, leadership and checked services the test moves. */
class World {
  readonly fsm = createKonsulFsm();
  readonly runner: CheckRunner;
  readonly runs: number[] = [];
  readonly targets: string[] = [];
  now = 1000;
  isLeading = true;
  term = 1;
  isInContact = true;
  otherLeader = "n3";
  entries = 0;
  isLosing = false;
  /** How long each run takes. */
  runMs = 0;
  result: ProbeResult | NotRun = { status: "passing", output: "fine" };

  constructor() {
    this.fsm.apply({ index: 1, kind: "command", time: 0, data: encodeCommand({ kind: "registry-convert" }) });
    const clock: Clock = {
      now: () => this.now,
      wall: () => this.now,
      at: () => ({ cancel: () => undefined }),
      defer: () => undefined,
    };
    this.runner = new CheckRunner({
      fsm: this.fsm,
      clock,
      changes: new ChangeSignal(),
      leadingTerm: () => (this.isLeading ? this.term : undefined),
      servers: () => ({
        leader: this.isInContact ? (this.isLeading ? "n1" : this.otherLeader) : undefined,
        nodes: ["n1", "n2", "n3"],
      }),
      ownNode: () => "n1",
      write: async (command) =>
        Promise.resolve(this.isLosing ? { kind: "unknown", reason: "timeout" as const } : this.write(command)),
      probe: async (check) => this.probe(check),
      random: () => 0.5,
    });
  }

  probe: Probe = async ({ target }) => {
    this.runs.push(this.now);
    this.targets.push(target);
    this.now += this.runMs;
    return Promise.resolve(this.result);
  };

  write(command: Command) {
    this.entries += 1;
    const index = this.fsm.appliedIndex + 1;
    const result = this.fsm.apply({ index, kind: "command", time: this.now, data: encodeCommand(command) });
    return { kind: "done" as const, index, result };
  }

  register(more: Partial<ActiveCheck> = {}, id = "1", address = "a"): void {
    const check = {
      name: "up",
      kind: "tcp" as const,
      target: "10.0.0.1:80",
      intervalMs: 1000,
      timeoutMs: 500,
      successThreshold: 1,
      failureThreshold: 1,
      ...more,
    };
    const instance = { address, port: 1, tags: [], meta: [], weight: 1, ttlMs: 0, deregisterAfterMs: 0 };
    this.write({ kind: "service-register", name: "web", id, instance: { ...instance, checks: [check] } });
  }

  async pass(ms: number): Promise<void> {
    for (const end = this.now + ms; this.now < end;) {
      this.now = Math.min(end, this.now + 100);
      this.runner.sweep();
      await Promise.resolve();
      await Promise.resolve();
    }
  }

  get status(): string | undefined {
    const row = this.fsm.services.get("web", "1");
    return row === undefined ? undefined : overallStatus(row);
  }
}

function setServer(world: World, name: string, address: string, status: "passing" | "critical" = "passing") {
  const checks = [checkInput("serfHealth", { status })];
  world.write(registration(nodeInput(name, { kind: "server", address }), { checks }));
}

function threeServers() {
  const world = new World();
  for (const at of [1, 2, 3]) setServer(world, `n${at}`, `10.0.0.${at}`);
  return world;
}

describe("a check that the cluster runs", () => {
  test("runs once an interval, and only a changed status is written", async () => {
    const world = new World();
    world.register();
    expect(world.status).toBe("critical");
    await world.pass(2000);
    expect(world.status).toBe("passing");
    expect(world.entries).toBe(2);
    await world.pass(10_000);
    expect(world.runs).toHaveLength(12);
    expect(world.entries).toBe(2);
    world.result = { status: "critical", output: "gone" };
    await world.pass(2000);
    expect(world.status).toBe("critical");
    expect(world.fsm.services.get("web", "1")?.checkStates[0]?.output).toBe("gone");
    expect(world.entries).toBe(3);
  });

  test("changes only after as many equal results in a row as its thresholds say", async () => {
    const world = new World();
    world.register({ successThreshold: 3, failureThreshold: 2 });
    await world.pass(2500);
    expect(world.status).toBe("critical");
    await world.pass(1000);
    expect(world.status).toBe("passing");
    world.result = { status: "critical", output: "gone" };
    await world.pass(1000);
    world.result = { status: "passing", output: "fine" };
    await world.pass(1000);
    world.result = { status: "critical", output: "gone" };
    await world.pass(1000);
    expect(world.status).toBe("passing");
    await world.pass(1000);
    expect(world.status).toBe("critical");
  });

  test("does not count one timeout during a pause of this process, but counts the next", async () => {
    const world = new World();
    world.register();
    await world.pass(2000);
    const { entries } = world;
    world.result = { status: "critical", output: "no answer within 500 ms" };
    world.runMs = 3000;
    const { length } = world.runs;
    while (world.runs.length === length) await world.pass(100);
    world.result = { status: "passing", output: "fine" };
    world.runMs = 0;
    await world.pass(2000);
    expect([world.status, world.entries]).toEqual(["passing", entries]);
    world.result = { status: "critical", output: "no answer within 500 ms" };
    world.runMs = 3000;
    await world.pass(10_000);
    expect(world.status).toBe("critical");
  });

  test("is run by the leader alone, and taken over by the next one", async () => {
    const world = new World();
    world.isLeading = false;
    world.register();
    await world.pass(5000);
    expect(world.runs).toHaveLength(0);
    world.isLeading = true;
    await world.pass(2000);
    expect(world.status).toBe("passing");
    world.isLeading = false;
    const before = world.runs.length;
    await world.pass(5000);
    expect(world.runs).toHaveLength(before);
  });

  test("is reloaded in each term, as there may have been another leader in between", async () => {
    const world = new World();
    world.register();
    world.result = { status: "not-run", output: "not allowed" };
    await world.pass(2000);
    expect(world.runner.unrun.count).toBe(1);
    world.term = 3;
    world.runner.sweep();
    expect(world.runner.unrun.count).toBe(0);
  });

  test("stops with its instance, and restarts when its definition changes", async () => {
    const world = new World();
    world.register();
    await world.pass(2000);
    world.register({ target: "10.0.0.2:80" });
    expect(world.status).toBe("critical");
    await world.pass(2000);
    expect(world.status).toBe("passing");
    // The same registration again keeps the known results.
    world.register({ target: "10.0.0.2:80" });
    expect(world.status).toBe("passing");
    world.write({ kind: "service-deregister", name: "web" });
    const before = world.runs.length;
    await world.pass(5000);
    expect(world.runs).toHaveLength(before);
  });

  test("is written with its next run when the write got lost", async () => {
    const world = new World();
    world.register();
    world.isLosing = true;
    await world.pass(3000);
    expect(world.status).toBe("critical");
    world.isLosing = false;
    await world.pass(2000);
    expect(world.status).toBe("passing");
  });

  test("gets its turn where there are more than can run in time", async () => {
    const world = new World();
    for (let number = 0; number < 300; number += 1) {
      world.register({ intervalMs: 500, target: `10.0.0.1:${number + 1}` }, String(number));
    }
    await world.pass(3000);
    expect(new Set(world.targets).size).toBe(300);
  });

  test("does not wait for those of instances that are gone", async () => {
    const world = new World();
    for (let at = 0; at < 200; at += 1) world.register({}, String(at));
    await world.pass(600);
    for (let at = 0; at < 200; at += 1) world.write({ kind: "service-deregister", name: "web", id: String(at) });
    world.register({ target: "10.0.0.2:80" });
    await world.pass(600);
    expect(world.targets.at(-1)).toBe("10.0.0.2:80");
  });

  test("is not delayed by hundreds that hang", async () => {
    const world = new World();
    const hanging: (() => void)[] = [];
    const { probe } = world;
    world.probe = async (check) =>
      check.target.startsWith("hang")
        ? new Promise((resolve) => void hanging.push(() => resolve(world.result)))
        : probe(check);
    for (let number = 0; number < 300; number += 1) world.register({ target: `hang:${number}` }, String(number));
    world.register({ target: "good:1" }, "good");
    await world.pass(10_000);
    expect(hanging.length).toBe(300);
    expect(world.runs.length).toBeGreaterThanOrEqual(9);
  });

  test("updates the output of a failure while the status stays the same, but not for each new number in it", async () => {
    const world = new World();
    world.register();
    world.result = { status: "critical", output: "HTTP 500 Oops: disk full" };
    await world.pass(7000);
    world.result = { status: "critical", output: "HTTP 503 Busy: certificate expired" };
    await world.pass(7000);
    const shown = (): string | undefined => world.fsm.services.get("web", "1")?.checkStates[0]?.output;
    expect(shown()).toBe("HTTP 503 Busy: certificate expired");
    const { entries } = world;
    for (let at = 0; at < 60; at += 1) {
      world.result = { status: "critical", output: `HTTP 503 Busy: certificate expired ${at} s ago` };
      await world.pass(1000);
    }
    expect(world.entries).toBeLessThanOrEqual(entries + 1);
  });

  test("that this server may not run reports that, and turns from passing to warning", async () => {
    const world = new World();
    world.register();
    await world.pass(2000);
    expect([world.status, world.runner.unrun.count]).toEqual(["passing", 0]);
    world.result = { status: "not-run", output: "checks.allow names no network" };
    await world.pass(1500);
    expect([world.status, world.runner.unrun]).toEqual([
      "passing",
      { count: 1, reason: "checks.allow names no network" },
    ]);
    await world.pass(5000);
    expect(world.status).toBe("warning");
    world.result = { status: "passing", output: "fine" };
    await world.pass(2000);
    expect([world.status, world.runner.unrun.count]).toEqual(["passing", 0]);
  });

  test("that was failing and may no longer be run reports that, and its instance is not deregistered", async () => {
    const world = new World();
    world.result = { status: "critical", output: "restarting" };
    world.register();
    await world.pass(2000);
    const found = () => {
      const { instance, checks } = world.fsm.registry.instance("web", "1");
      return { isCounted: instance.criticalSince !== undefined, status: checks[0].status, output: checks[0].output };
    };
    expect(found()).toEqual({ isCounted: true, status: "critical", output: "restarting" });
    world.result = { status: "not-run", output: "checks.allow names no network" };
    await world.pass(5000);
    const output = "not checked any more by n1: checks.allow names no network";
    expect(found()).toEqual({ isCounted: false, status: "critical", output });
    world.result = { status: "critical", output: "restarting" };
    await world.pass(1500);
    expect(found()).toEqual({ isCounted: true, status: "critical", output: "restarting" });
  });

  test("of a node is run by that node's server while it is reachable, and otherwise by the leader", async () => {
    const world = new World();
    const definition = checkDefinition({ kind: "tcp", target: "localhost:1", intervalMs: 1000, timeoutMs: 500 });
    const nodeOf = (name: string): void => {
      const health = checkInput("serfHealth", { status: "passing" });
      const checks = [
        health,
        checkInput(`up ${name}`, { definition: { ...definition, target: name }, runner: "node" }),
      ];
      world.write(registration(nodeInput(name, { kind: "server" }), { checks }));
    };
    for (const name of ["n1", "n2"]) nodeOf(name);
    world.isLeading = false;
    await world.pass(3000);
    expect(new Set(world.targets)).toEqual(new Set(["n1"]));
    world.isLeading = true;
    await world.pass(3000);
    expect(new Set(world.targets)).toEqual(new Set(["n1"]));
    const results = [{ node: "n2", checkId: "serfHealth", status: "critical", output: "", isExpiry: false } as const];
    world.write({ kind: "registry-report", results });
    await world.pass(3000);
    expect(new Set(world.targets)).toEqual(new Set(["n1", "n2"]));
    expect(world.fsm.registry.checkOn("n2", "up n2")?.status).toBe("passing");
  });

  test.each([
    { kind: "http", target: "http://0.0.0.0:4646/health" },
    { kind: "http", target: "https://LOCALHOST/" },
    { kind: "tcp", target: "127.0.0.1:80" },
    { kind: "udp", target: "[::]:53" },
    { kind: "grpc", target: "[::1]:90/health" },
    { kind: "h2ping", target: "127.0.1.1:443" },
    { kind: "script", target: "" },
  ] as const)("of kind $kind for $target fails with its host, and runs only on a server there", async (fields) => {
    const world = threeServers();
    const definition = checkDefinition({ ...fields, intervalMs: 1000, timeoutMs: 500 });
    const checks = [checkInput("up", { definition, runner: "node", status: "passing" })];
    world.write(registration(nodeInput("n2"), { checks }));
    setServer(world, "n2", "10.0.0.2", "critical");
    await world.pass(5000);
    expect([world.targets, world.fsm.registry.checkOn("n2", "up")?.status]).toEqual([[], "critical"]);
    world.isLeading = false;
    setServer(world, "n1", "10.0.0.2");
    await world.pass(5000);
    expect(world.fsm.registry.checkOn("n2", "up")?.status).toBe("passing");
  });

  test.each([
    { host: "10.0.0.2", isLeading: true, isRun: false },
    { host: "10.0.0.1", isLeading: false, isRun: true },
    { host: "10.0.0.9", isLeading: true, isRun: true },
  ])("of the native API for localhost runs at its instance's address: %j", async ({ host, isRun, ...role }) => {
    const world = Object.assign(threeServers(), role);
    world.register({ target: "localhost:80" }, "1", host);
    await world.pass(5000);
    expect(world.targets.length > 0).toBe(isRun);
  });
});

test("a server that applies nothing still writes each change of a status, once", async () => {
  const world = threeServers();
  world.register();
  await world.pass(2000);
  const written = [];
  world.write = ({ results }) => ({ kind: "done", index: world.fsm.appliedIndex + written.push(results[0].status) });
  for (const status of ["critical", "passing"]) {
    world.result = { status, output: "fine" };
    await world.pass(5000);
  }
  expect(written).toEqual(["critical", "passing"]);
});

describe.each([
  { of: "an instance", id: "_service_maintenance:web:1", isOfNode: false },
  { of: "a node", id: "_node_maintenance", isOfNode: true },
])("the end of the maintenance of $of", ({ id, isOfNode }) => {
  async function failedInMaintenance(more: Partial<ActiveCheck> = {}) {
    const world = threeServers();
    world.register({ intervalMs: 10_000, ...more });
    const { node, id: serviceId } = world.fsm.registry.instance("web", "1").instance;
    const check = checkInput(id, { serviceId: isOfNode ? "" : serviceId, type: "maintenance", status: "critical" });
    world.write(registration(nodeInput(node), { checks: [check], skipNodeUpdate: true }));
    world.result = { status: "critical", output: "refused" };
    await world.pass(12_000);
    world.result = { status: "passing", output: "fine" };
    world.runs.length = 0;
    return { world, end: () => world.write({ kind: "registry-deregister", node, checkId: id }) };
  }

  test("runs the checks at once, and then at their interval", async () => {
    const { world, end } = await failedInMaintenance();
    end();
    await world.pass(200);
    expect(world.status).toBe("passing");
    await world.pass(25_000);
    expect(world.runs.map((at) => at - world.runs[0])).toEqual([0, 10_000, 20_000]);
  });

  test("keeps the threshold", async () => {
    const { world, end } = await failedInMaintenance({ successThreshold: 2 });
    end();
    await world.pass(5000);
    expect(world.status).toBe("critical");
    await world.pass(5200);
    expect(world.status).toBe("passing");
  });

  test("discards a run that began before it", async () => {
    const { world, end } = await failedInMaintenance();
    const { probe } = world;
    const slow = Promise.withResolvers();
    world.probe = async () => slow.promise;
    await world.pass(8600);
    world.probe = probe;
    end();
    await world.pass(100);
    slow.resolve({ status: "critical", output: "refused" });
    await world.pass(500);
    expect([world.status, world.runs.length]).toEqual(["passing", 1]);
  });
});
