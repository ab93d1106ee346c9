import { afterAll, expect, onTestFinished, spyOn, test } from "bun:test";
import { hostname } from "node:os";
import * as oneAgent from "../../../src/cli/agent-api/one-agent.ts";
import { withTarget } from "../../../src/cli/agent-api/target.ts";
import { ParsedArgs } from "../../../src/cli/command.ts";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { say } from "../../../src/cli/terminal/messages.ts";
import { stopAgents } from "../../api/agent.ts";
import { expectListed } from "../../listed.ts";
import { konsul, startInitCluster } from "./init-cluster.ts";

afterAll(stopAgents);

/** All commands of these groups are about the replicated state. */
const OF_THE_CLUSTER = /^(?:kv|acl|session|catalog) /;

/** With the arguments that make each one change an agent. */
const CHANGE_ONE_AGENT = { leave: "", "cluster snapshot": "--local" };

/** They only read, or change the replicated state. */
const OTHERS = `watch, lock, health, migrate, debug, login, logout, service list, service get, service register,
  service deregister, service heartbeat, service maintenance, machine list, machine maintenance, machine remove,
  snapshot save, snapshot restore, backup status, backup restore, backup skip-restore, cluster autopilot get,
  cluster autopilot set, cluster autopilot state, cluster status, cluster wait, cluster leader, cluster peers,
  cluster config, cluster health, cluster upgrade, cluster upgrade finalize, cluster join, cluster leave,
  cluster transfer, cluster promote, cluster demote, cluster accept-size, datacenter invite, datacenter link,
  cluster can-stop, datacenter list, datacenter unlink, top`;

const commandOf = (path: string) => COMMANDS.find((one) => one.path.join(" ") === path);

test("each command is known to change one agent, or not to", () => {
  const names = (isDeclared: boolean) =>
    COMMANDS.filter(({ flags }) => flags.some(({ name }) => name === "http-addr"))
      .filter(({ changesAgent }) => (changesAgent !== undefined) === isDeclared)
      .map(({ path }) => path.join(" "));
  const here = "in test/cli/advice/one-agent.test.ts";
  expectListed(`CHANGE_ONE_AGENT ${here}`, Object.keys(CHANGE_ONE_AGENT), names(true));
  expectListed(
    `OTHERS ${here} (or declare changesAgent, if it changes the agent that it reaches)`,
    OTHERS.split(/,\s+/),
    names(false).filter((name) => !OF_THE_CLUSTER.test(name)),
  );
  expect(commandOf("cluster snapshot").changesAgent(new ParsedArgs([], new Map()))).toBe(false);
});

test("on a host with an agent, only the flag selects the agent of another host", async () => {
  const other = "https://192.0.2.1:8888";
  const before = process.env["KONSUL_HTTP_ADDR"];
  onTestFinished(() => {
    if (before === undefined) delete process.env["KONSUL_HTTP_ADDR"];
    else process.env["KONSUL_HTTP_ADDR"] = before;
  });
  process.env["KONSUL_HTTP_ADDR"] = other;
  const plain = new ParsedArgs([], new Map());
  const flagged = plain.with("http-addr", other);
  const target = async (args, config) => withTarget(commandOf("leave"), args, config).catch(String);
  expect(await target(plain, import.meta.path)).toContain("none of the addresses is of this host");
  expect(await target(flagged, import.meta.path)).toBe(flagged);
  expect(await target(plain, "/missing/konsul.yaml")).toBe(plain);
});

test.each(["health", "debug", "service register", "service deregister", "service heartbeat", "service maintenance"])(
  "%s warns if the environment leads it away from the agent of this host",
  async (name) => {
    const before = process.env["KONSUL_HTTP_ADDR"];
    const warn = spyOn(say, "warn").mockImplementation(() => {});
    onTestFinished(() => {
      warn.mockRestore();
      if (before === undefined) delete process.env["KONSUL_HTTP_ADDR"];
      else process.env["KONSUL_HTTP_ADDR"] = before;
    });
    const plain = new ParsedArgs([], new Map());
    const warnings = async (list, args = plain, config = import.meta.path) => {
      process.env["KONSUL_HTTP_ADDR"] = list;
      warn.mockClear();
      expect(await withTarget(commandOf(name), args, config)).toBe(args);
      return warn.mock.calls.flat().join();
    };
    const [own, other] = ["https://127.0.0.1:8888", "https://192.0.2.1:8888"];
    expect(await warnings(other)).toContain(`konsul ${name} calls the agent at ${other}, not that of ${hostname()}`);
    expect(await warnings(`${own},${other}`)).toMatch(new RegExp(`may call .* --http-addr ${own}$`));
    expect(await warnings(own)).toBe("");
    expect(await warnings(other, plain.with("http-addr", other))).toBe("");
    expect(await warnings(other, plain, "/missing/konsul.yaml")).toBe("");
    const sandbox = spyOn(oneAgent, "isOfThisMachine").mockRejectedValue(new Error("no AF_NETLINK"));
    onTestFinished(() => sandbox.mockRestore());
    expect(await warnings(other)).toBe("");
  },
);

test("with several addresses of this host, none is called", async () => {
  let calls = 0;
  const agents = [0, 1].map(() =>
    Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(String((calls += 1))) }),
  );
  const list = agents.map(({ url }) => url.origin).join(",");
  try {
    for (const [name, words] of Object.entries(CHANGE_ONE_AGENT)) {
      const ran = await konsul(...`${name} ${words} --http-addr ${list}`.split(/ +/));
      expect(ran).toMatchObject({ code: 2, problems: expect.stringContaining("several of the addresses") });
    }
    expect(calls).toBe(0);
  } finally {
    for (const agent of agents) await agent.stop(true);
  }
});

test("an address is of this host if it is a loopback address, or one of its interfaces", async () => {
  const hosts = ["127.0.0.9", "::1", hostname(), "192.0.2.1"];
  expect(await Promise.all(hosts.map(async (host) => oneAgent.isOfThisMachine(host, "every")))).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test("leave removes the server of this host and no other, also when it is repeated", async () => {
  const { admin, servers, ids } = await startInitCluster(3);
  // Under the name localhost, a server plays one on another host.
  const spy = spyOn(oneAgent, "isOfThisMachine").mockImplementation(async (host) => host !== "localhost");
  onTestFinished(() => spy.mockRestore());
  const elsewhere = servers.map(({ url }) => url.replace("127.0.0.1", "localhost"));
  const leave = async (addresses: readonly string[]) => {
    const { code, problems } = await admin("leave", addresses.join(","));
    return `${code} ${problems}`;
  };

  expect(await leave(elsewhere)).toMatch(/^2 .*Nothing was changed.*on this host: --http-addr https:\/\/127.0.0.1:\d+/);
  const addresses = elsewhere.with(2, servers[2].url);
  expect(await leave(addresses)).toMatch(new RegExp(`^0 .*${hostname()}.*${ids[2]} \\(db-2\\): Left `, "s"));
  await servers[2].stop();
  expect(await leave(addresses)).toMatch(new RegExp(`^1 .*Cannot reach the agent at ${servers[2].url}`, "s"));
  const { voters } = (await servers[0].asAdmin("GET /cluster/config")).body;
  expect(new Set(voters)).toEqual(new Set(ids.slice(0, 2)));
});
