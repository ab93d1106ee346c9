// A whole client agent and its servers on a manual clock. Only its sockets are replaced.
import fs, { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { spyOn } from "bun:test";
import { createBudget } from "../../../src/agent/agent-budget.ts";
import { Link } from "../../../src/agent/client/link.ts";
import { startClientAgent } from "../../../src/agent/client/start-client.ts";
import { JoinAddresses } from "../../../src/agent/join-addresses.ts";
import { hashSecret } from "../../../src/app/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { MANAGEMENT_POLICY, rowsOn } from "../../../src/fsm/index.ts";
import { createManualClock } from "../../../src/node/testing/manual-clock.ts";
import { createLogger, Metrics } from "../../../src/telemetry/index.ts";
import { checkInvariants } from "./link-invariants.ts";
import { Network, processClock } from "./network.ts";
import { Cluster } from "./servers.ts";

export const secretOf = (accessor) => accessor.padEnd(36, "0");

/** `expiresAt`: a time of day, such as `cluster.wall + 60_000`; 0: never. */
export function tokenCreation(accessor, policies, expiresAt = 0) {
  const secretHash = hashSecret(secretOf(accessor));
  return { kind: "acl-token-create", accessor, description: "", policies, expiresAt, secretHash };
}

export class World {
  clock = createManualClock();
  network = new Network(this.clock);
  log = [];
  /** How far the agent's wall clock is ahead of the servers'. It may change at any time. */
  aheadMs = 0;
  /** The agent's join tokens, and further settings for its next start. */
  tokens = ["secret"];
  settings = {};
  /** The agent starts as `consul agent` does without `retry_join`. */
  lacksJoinAddresses = false;
  #directory = mkdtempSync(join(tmpdir(), "konsul-sync-"));
  #serviceFiles;
  #spies;
  /** Each `hello` calls this method, which reveals the agent's link. */
  #watch = spyOn(Link.prototype, "watch");
  #process;
  #app;

  constructor(random, { size = 3, serviceFiles = [] } = {}) {
    this.#serviceFiles = serviceFiles;
    this.#spies = [
      this.#watch,
      spyOn(Bun, "connect").mockImplementation(async (options) => this.network.connect(options)),
      spyOn(Math, "random").mockImplementation(() => random.float()),
      // The disk must take no time, since the manual clock would make seconds of any real wait.
      spyOn(fs, "fsync").mockImplementation((_, done) => done()),
      ...["appendFile", "readFile", "writeFile", "open", "close", "rename", "rm"].map((name) =>
        spyOn(fs, name).mockImplementation((...args) => args.at(-1)(null, fs[`${name}Sync`](...args.slice(0, -1)))),
      ),
    ];
    this.cluster = new Cluster(this.clock, this.network, { size });
    this.cluster.commit(tokenCreation("admin", [MANAGEMENT_POLICY]));
    this.startAgent();
  }

  [Symbol.dispose]() {
    this.killAgent(true);
    for (const spy of this.#spies) spy.mockRestore();
    rmSync(this.#directory, { recursive: true });
  }

  startAgent() {
    const addresses = this.cluster.servers.map(({ member }) => member.address);
    const raft = { node_name: "m1", join_addresses: addresses, join_tokens: ["secret"] };
    const text = JSON.stringify({
      client: true,
      data_dir: this.#directory,
      "dns.port": 0,
      "machine.leave": "no",
      "machine.services": this.#serviceFiles,
      raft,
      ...this.settings,
    });
    const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "settings", text } }).value;
    if (this.lacksJoinAddresses) config.raft.joinAddresses = [];
    const [clock, metrics] = [processClock(this.clock, () => this.aheadMs), new Metrics()];
    const logger = createLogger({
      level: "info",
      format: "text",
      now: clock.wall,
      write: (line) => this.log.push(line),
    });
    const parts = {
      config,
      clock,
      logger,
      isDev: false,
      recentLines: () => [],
      isReloadRejected: () => false,
      tokens: () => this.tokens,
      polls: { stop: () => undefined },
    };
    this.parts = parts;
    const security = () => ({ settings: {}, findings: [] });
    const options = { ...parts, security, joins: new JoinAddresses(parts), budget: createBudget(parts, metrics) };
    const server = { serve: (app) => (this.#app = app), stop: async () => undefined };
    this.#process = { clock, agent: startClientAgent(options, server, { metrics }).value };
  }

  /** `isNoticed`: the servers get resets, as the host is still up. */
  killAgent(isNoticed) {
    this.#process.clock.kill();
    for (const link of this.network.links) {
      this.network.cut(link, isNoticed);
      link.down.to.onClose();
    }
  }

  async stopAgent() {
    await this.#settled(this.#process.agent.stop(this.clock.now() + 10_000));
    this.#process.clock.kill();
  }

  /** The agent leaves the cluster, as at its host's shutdown, and starts again. `meanwhile` runs in between. */
  async reboot(meanwhile = () => undefined) {
    this.parts.config.machine.leave = "yes";
    await this.stopAgent();
    this.killAgent(true);
    await meanwhile();
    this.startAgent();
  }

  get isReady() {
    return this.#process.agent.notReady() === undefined;
  }

  get link() {
    return this.#watch.mock.contexts.at(-1);
  }

  async pass(ms) {
    this.clock.advance(ms);
    await new Promise(setImmediate);
    if (this.link !== undefined) checkInvariants(this.link);
  }

  /** A request to the agent. Time passes until it has a response. */
  async call(request, body, token = "admin") {
    const [method, path] = request.split(" ");
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers = {
      "x-consul-token": secretOf(token),
      authorization: `Bearer ${secretOf(token)}`,
      "content-length": String(text?.length ?? 0),
    };
    const sent = new Request(`http://127.0.0.1${path}`, { method, headers, body: text });
    const response = await this.#settled(this.#app.fetch(sent));
    const content = await response.text();
    return { status: response.status, headers: response.headers, text: content, json: () => JSON.parse(content) };
  }

  async register(Name, Port, token = "admin") {
    return this.call("PUT /v1/agent/service/register", { Name, Port, Check: { TTL: "10h" } }, token);
  }

  /** The agent's services in the committed state. */
  get catalog() {
    const { instances, checks } = rowsOn(this.cluster.fsm.registry, "m1");
    const rows = [
      ...instances.map(({ id, port }) => `${id}:${port}`),
      ...checks.map((one) => `${one.id}=${one.status}`),
    ];
    return rows.toSorted();
  }

  /** What the leader's status shows. */
  get troubles() {
    return this.cluster.leader.keeper.troubles;
  }

  async #settled(result) {
    let isSettled = false;
    const promise = Promise.resolve(result).finally(() => (isSettled = true));
    const end = this.clock.now() + 60_000;
    await this.pass(0);
    // oxlint-disable-next-line no-unmodified-loop-condition -- the promise sets it
    while (!isSettled && this.clock.now() < end) await this.pass(50);
    if (!isSettled) throw new Error(`The agent has not responded within a minute:\n${this.log.slice(-20).join("\n")}`);
    return promise;
  }
}
