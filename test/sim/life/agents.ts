import { createCluster } from "../../../src/agent/identity.ts";
import type { Clock, Prng } from "../../../src/base/index.ts";
import {
  bootstrapOrJoin,
  DiscoveredNodes,
  handleClusterCall,
  type BootstrapOutcome,
  type ClusterCallOptions,
  type Formation,
  type PeerCalls,
  type PeerIdentity,
} from "../../../src/cluster/index.ts";
import { chainAfter, chainStart, type Entry } from "../../../src/raft/index.ts";
import type { LogDisk } from "../disk/log-disk.ts";
import type { Gate } from "../gate.ts";
import type { Host } from "../host.ts";
import type { Agents } from "../stage.ts";
import type { World } from "../world.ts";
import { createAddressCalls, type Answerer } from "./address-calls.ts";
import { ClusterEnded } from "./quorum-loss.ts";

/** One start of a server, with or without a node. */
interface Agent extends Gate {
  readonly options: ClusterCallOptions;
}

/** The part of a server around its node: the real bootstrap, and the real answers to those who want to join. */
export class ClusterAgents implements Agents {
  readonly #world: World;
  readonly #random: Prng;
  readonly #running = new Map<number, Agent>();
  /** The promise on each disk. */
  readonly #formations = new WeakMap<LogDisk, Formation | undefined>();
  #isCreated = false;

  constructor(world: World, random: Prng) {
    this.#world = world;
    this.#random = random;
  }

  start(number: number): void {
    const host = this.#world.hosts[number];
    if (host === undefined) return;
    const isAlive = (): boolean => this.#running.get(number) === agent;
    const agent: Agent = {
      get isAlive() {
        return isAlive();
      },
      enter: (task) => {
        if (!isAlive()) return;
        if (host.process === undefined) task();
        else host.process.enter(task);
      },
      options: this.#optionsOf(host, (task) => agent.enter(task)),
    };
    this.#running.set(number, agent);
    if (!host.hasIdentity) this.#join(host, agent);
  }

  stop(number: number): boolean {
    return this.#running.delete(number);
  }

  isRunning(number: number): boolean {
    return this.#running.has(number);
  }

  #optionsOf(host: Host, enter: Gate["enter"]): ClusterCallOptions {
    const { scheduler, marks } = this.#world;
    const { log } = host;
    const clock: Clock = {
      now: () => host.clock.now(),
      wall: () => host.clock.wall(),
      at: (at, task) => scheduler.after(host.clock.delayUntil(at) + 0.001, () => enter(task)),
      defer: (task) => scheduler.soon(() => enter(task)),
    };
    return {
      clock,
      self: { ...host.member(), nonVoter: host.wish !== "voter" },
      isBootstrap: false,
      expect: this.#expectOf(host),
      formerCluster: host.formerCluster,
      formations: {
        read: () => this.#formations.get(log),
        write: (formation) => void this.#formations.set(log, formation),
      },
      found: new DiscoveredNodes(),
      identity: () => log.image.identity,
      node: () => host.process?.node,
      onInvited: () => undefined,
      onRefused: () => marks.hit("admission refused"),
      onClaimed: () => undefined,
    };
  }

  /** With spare servers, the empty founders alone could form a second cluster. So the operator drops the setting. */
  #expectOf({ number }: Host): number {
    const { options, isFormed } = this.#world;
    const isSet = number < options.voterCount && (!isFormed || options.hostCount === options.voterCount);
    return isSet ? options.voterCount : 0;
  }

  #join(host: Host, agent: Agent): void {
    const { trace, scheduler, hosts, fail } = this.#world;
    const random = this.#random.fork();
    const calls: PeerCalls = createAddressCalls(this.#world, {
      random,
      from: { number: host.number, gate: agent, peer: this.#peerOf(host) },
      answererAt: (number) => this.#answererAt(number),
    });
    void bootstrapOrJoin({
      ...agent.options,
      random: () => random.float(),
      calls,
      joinAddresses: () => hosts.map((other) => other.member().address),
      note: (message) => trace.line(scheduler.now, () => `${host.key} notes: ${message}`),
    }).then(
      // The server may die before the outcome is on its disk.
      (outcome) => scheduler.after(random.float() * 20, () => agent.enter(() => this.#settle(host, agent, outcome))),
      (cause: unknown) => scheduler.soon(() => fail("nothing throws", `${host.key}: ${String(cause)}`)),
    );
  }

  #settle(host: Host, agent: Agent, outcome: BootstrapOutcome): void {
    const { trace, scheduler, marks } = this.#world;
    trace.line(scheduler.now, () => `${host.key} has its outcome: ${JSON.stringify(outcome)}`);
    if (outcome.kind === "stop") return host.kill(100, false);
    if (outcome.kind === "joined")
      marks.hit(this.#world.isFormed ? "admitted to a formed cluster" : "admitted while forming");
    host.prepare(outcome.kind === "create" ? this.#create(host, agent, outcome.votersExpected) : []);
    agent.options.formations.write(undefined);
    host.openNode();
  }

  #create(host: Host, agent: Agent, votersExpected: number | undefined): readonly Entry[] {
    const { hosts, options, marks, clusterId, epoch, fail, oracle } = this.#world;
    if (this.#isCreated || oracle.committed.lastIndex > 0) {
      const member = hosts.find(({ number, hasIdentity }) => hasIdentity && number < options.voterCount);
      if (member !== undefined) fail("one cluster", `${host.key} creates a cluster beside that of ${member.key}`);
      marks.hit("cluster created again after all its disks were lost");
      throw new ClusterEnded();
    }
    this.#isCreated = true;
    marks.hit("cluster created");
    // The real cluster ID is not drawn from the seed, so the entries are chained to the world's.
    let chain = chainStart(clusterId, epoch);
    return createCluster(agent.options.self, "", [], votersExpected).first.entries.map((entry) => {
      chain = chainAfter(chain, entry);
      return { ...entry, chain };
    });
  }

  #answererAt(number: number): Answerer | undefined {
    const [agent, host] = [this.#running.get(number), this.#world.hosts[number]];
    if (agent === undefined || host === undefined) return undefined;
    return {
      gate: agent,
      peer: this.#peerOf(host),
      handle: (call, answer) => void handleClusterCall(agent.options, call, answer),
    };
  }

  #peerOf(host: Host): PeerIdentity {
    const { clusterId, epoch } = this.#world;
    return { key: host.key, address: host.member().address, clusterId: host.hasIdentity ? clusterId : "", epoch };
  }
}
