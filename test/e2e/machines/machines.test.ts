// What each failure does to a fleet: three servers and twenty machines, each on a host of its own.
import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { until } from "../../until.ts";
import { Fleet, type Host } from "./fleet.ts";
import { Witness } from "./witness.ts";

const MACHINES = 20;
setDefaultTimeout(300_000);

describe.if(requires("network namespaces"))("twenty machines go on", () => {
  let fleet: Fleet;
  /** On the host that is left. */
  let guest: Host | undefined;

  beforeAll(async () => {
    fleet = new Fleet(MACHINES);
    for (const host of [...fleet.servers, ...fleet.machines]) host.start();
    await fleet.until("here");
    for (const machine of fleet.machines) {
      const answer = await machine.ask("PUT /v1/agent/service/register", JSON.stringify({ Name: "web", Port: 80 }));
      expect([machine.name, answer?.status]).toEqual([machine.name, 200]);
    }
    await seenByAll((text) => text.split('"ServiceID":"web"').length > MACHINES);
  });

  afterAll(async () => {
    await cleanUp();
    fleet?.network.remove();
  });

  afterEach(async () => {
    await guest?.kill();
    guest = undefined;
  });

  /** Waits until all these machines say so of the service. */
  async function seenByAll(
    isSo: (text: string) => boolean,
    { machines = fleet.machines, service = "web" }: { machines?: readonly Host[]; service?: string } = {},
  ): Promise<void> {
    for (const machine of machines)
      await until("the client agent lists the service", async () =>
        isSo((await machine.ask(`GET /v1/catalog/service/${service}`))?.text ?? ""),
      );
  }

  /** All machines are there, and none of them with this server. */
  async function haveLeft(server: Host): Promise<void> {
    await until("the change is visible", async () => {
      const states = [...(await fleet.states()).values()];
      return states.length >= MACHINES && states.every((one) => one.state === "here" && one.server !== server.name);
    });
  }

  /** The one with the most machines: one that has just started has none. */
  async function follower(): Promise<Host> {
    const [leader, states] = [await fleet.leader(), [...(await fleet.states()).values()]];
    const machinesOf = ({ name }: Host): number => states.filter((one) => one.server === name).length;
    const others = fleet.servers.filter((server) => server !== leader);
    const [found] = others.toSorted((a, b) => machinesOf(b) - machinesOf(a));
    if (found === undefined) throw new Error("there are three servers");
    return found;
  }

  test.each([
    ["a server dies", follower, "kill", "start"],
    ["a server stands still", follower, "freeze", "thaw"],
    ["the leader dies", async () => fleet.leader(), "kill", "start"],
  ] as const)("when %s", async (title, choose, fail, recover) => {
    const server = await choose();
    const witness = new Witness(fleet, title);
    await witness.more();
    await server[fail]();
    await haveLeft(server);
    await witness.more();
    server[recover]();
    expect(await witness.end()).toEqual([]);
  });

  test("without a majority, and without any server", async () => {
    const [first, second, last] = fleet.servers as [Host, Host, Host];
    const witness = new Witness(fleet, "no majority");
    await witness.more();
    for (const server of [first, second]) await server.kill();
    await witness.untilAll("writes", "503");

    witness.turnTo("no server");
    await last.kill();
    const [machine] = fleet.machines as [Host];
    const service = JSON.stringify({ Name: "late", Port: 81, Check: { TTL: "1h", Status: "passing" } });
    const answer = await machine.ask("PUT /v1/agent/service/register", service);
    expect([answer?.status, answer?.headers.get("x-konsul-pending")]).toEqual([200, "true"]);
    expect((await machine.ask("PUT /v1/agent/check/fail/service:late"))?.status).toBe(200);
    expect((await machine.ask("GET /v1/agent/checks"))?.json["service:late"].Status).toBe("critical");
    await witness.untilAll("writes", "503");

    witness.turnTo("the servers are back");
    for (const server of fleet.servers) server.start();
    await fleet.until("here");
    await witness.untilAll("writes", "200");
    await seenByAll((text) => text.includes('"late"'), { service: "late" });
    expect(await witness.end()).toEqual([]);
    const [{ Checks }] = await fleet.know("/v1/health/service/late");
    expect(Checks.map(({ Status }: { Status: string }) => Status)).toEqual(["passing", "critical"]);
  });

  test("when the process of an agent dies and starts again", async () => {
    const [machine, ...others] = fleet.machines as [Host, ...Host[]];
    const witness = new Witness(fleet, "an agent's process dies", { machines: others });
    await witness.more();
    await machine.kill();
    machine.start();
    await until(
      "the service is registered again",
      async () => (await machine.ask("GET /v1/agent/services"))?.json.web !== undefined,
    );
    await fleet.until("here");
    await witness.more();
    expect(await witness.end()).toEqual([]);
    expect(witness.answers("services")).toEqual([`${MACHINES} instances`]);
  });

  test("when a machine dies: its services count no more, until it is back", async () => {
    const [machine, ...others] = fleet.machines.toReversed() as [Host, ...Host[]];
    const witness = new Witness(fleet, "a machine dies", { machines: others });
    await witness.more();
    machine.unplug();
    await machine.kill();
    await witness.untilAll("services", `${MACHINES - 1} instances`);
    await fleet.until("critical", [machine]);
    fleet.network.heal();
    machine.start();
    await fleet.until("here");
    witness.turnTo("a dead machine is back");
    await witness.untilAll("services", `${MACHINES} instances`);
    expect(await witness.end({ died: [machine] })).toEqual([]);
  });

  test("when many machines fall silent together: they are held", async () => {
    const cut = fleet.machines.slice(0, Math.ceil(MACHINES * 0.7));
    const witness = new Witness(fleet, "many are silent", { machines: fleet.machines.slice(cut.length) });
    await witness.more();
    for (const machine of cut) machine.unplug();
    await fleet.until("held", cut);
    const { items } = await fleet.know("/cluster/attention");
    expect(items.map(({ kind }: { kind: string }) => kind)).toContain("machines_held");
    await witness.more();
    fleet.network.heal();
    await fleet.until("here");
    expect(await witness.end()).toEqual([]);
    expect(witness.answers("services")).toEqual([`${MACHINES} instances`]);
  });

  test("when a backup is restored: what runs on a machine is right", async () => {
    const [machine] = fleet.machines as [Host];
    const register = async (Name: string) => machine.ask("PUT /v1/agent/service/register", JSON.stringify({ Name }));
    expect((await register("old"))?.status).toBe(200);
    const backup = await (await fleet.leader()).ask("GET /snapshot");
    expect((await machine.ask("PUT /v1/agent/service/deregister/old"))?.status).toBe(200);
    expect((await register("new"))?.status).toBe(200);
    const witness = new Witness(fleet, "a backup is restored", { isWriting: false });
    await witness.more();
    expect((await (await fleet.leader()).ask("PUT /snapshot", backup?.bytes))?.status).toBe(200);
    await seenByAll((text) => text.includes('"new"'), { service: "new" });
    await seenByAll((text) => text === "[]", { service: "old" });
    await fleet.until("here");
    await witness.more();
    // The restore writes anew whether each machine is there.
    expect(await witness.end({ died: fleet.machines })).toEqual([]);
    expect(witness.answers("services")).toEqual([`${MACHINES} instances`]);
  });

  test.each(["a cloned machine", "the same name twice"])(
    "beside %s, which is told and not registered",
    async (title) => {
      const machine = fleet.machines[3];
      const other = title === "a cloned machine" ? fleet.cloneOf(machine) : fleet.namesakeOf(machine);
      guest = other;
      const node = async () => fleet.know(`/v1/catalog/node/${machine.name}`);
      const isTold = async () =>
        (await fleet.know("/cluster/attention")).items.some(
          ({ kind }: { kind: string }) => kind === "machine_name_taken",
        );
      await until("the warning is gone", async () => !(await isTold()));
      const before = await node();
      const witness = new Witness(fleet, title);
      other.start();
      await until("the warning is shown", isTold);
      const service = await other.ask("PUT /v1/agent/service/register", JSON.stringify({ Name: "second" }));
      expect([service?.status, service?.headers.get("x-konsul-pending")]).toEqual([200, "true"]);
      expect((await other.ask("GET /v1/health/service/web?passing"))?.json).toHaveLength(MACHINES);
      await until("a write succeeds", async () => (await other.ask(`PUT /kv/by/${machine.name}`, "1"))?.status === 200);
      await witness.more();
      expect(await node()).toEqual(before);
      expect(await witness.end()).toEqual([]);
      await other.kill();
    },
  );
});
