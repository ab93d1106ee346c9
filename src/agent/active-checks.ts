import type { Clock } from "../base/index.ts";
import {
  AllowedNetworks,
  CheckRunner,
  createProbe,
  refuseCheck,
  validateTarget,
  type AgentTls,
  type CheckRunnerOptions,
  type Probe,
  type ScriptRules,
  type Servers,
  type UnrunChecks,
} from "../check/index.ts";
import { localNetworks, parseNetwork, type Config } from "../config/index.ts";
import type { CheckDefinition, CheckRow } from "../fsm/index.ts";
import type { RaftNode } from "../node/index.ts";
import { serverNodeNames, type Replica } from "../replica/index.ts";
import type { Logger, Metrics } from "../telemetry/index.ts";

export interface ActiveChecksOptions {
  readonly config: Config;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly node: RaftNode;
  readonly replica: Replica;
  /** Replaces that of the replica. */
  readonly write?: CheckRunnerOptions["write"];
  readonly metrics: Metrics;
  /** The name of this agent's node in the catalog. */
  readonly ownNode: () => string;
  readonly otherNodes?: CheckRunnerOptions["otherNodes"];
  /** What checks use in a TLS handshake. Undefined without `checks.agent_tls`. */
  readonly agentTls: () => AgentTls | undefined;
}

/** Runs health checks, as far as the current configuration allows. */
export class ActiveChecks {
  readonly #options: ActiveChecksOptions;
  readonly #runner: CheckRunner;
  #networks = new AllowedNetworks([]);
  #probe: Probe | undefined;
  #hasUnrun = false;

  constructor(options: ActiveChecksOptions) {
    this.#options = options;
    this.reload();
    const { clock, node, replica, metrics, ownNode } = options;
    this.#runner = new CheckRunner({
      fsm: replica.fsm,
      clock,
      changes: replica.changes,
      leadingTerm: replica.leadingTerm.bind(replica),
      servers: () => serversOf(node),
      ownNode,
      otherNodes: options.otherNodes,
      write: options.write ?? replica.write.bind(replica),
      probe: async (check) => this.#probe?.(check) ?? { status: "not-run", output: "this server is starting" },
      random: Math.random,
      onRun: (status) => metrics.increase("konsul_checks_run_total", { status }),
      onUnrun: (unrun) => this.#onUnrun(unrun),
    });
  }

  /** Checks that this agent should run, but its configuration forbids. */
  get unrun(): UnrunChecks {
    return this.#runner.unrun;
  }

  hasPassedSince(row: CheckRow, time: number): boolean {
    return this.#runner.hasPassedSince(row, time);
  }

  /** Applies `checks.allow` and `checks.scripts`. */
  reload(): void {
    const { checks, isClient } = this.#options.config;
    const allow = isClient ? [...localNetworks(), ...checks.allow] : checks.allow;
    this.#networks = new AllowedNetworks(allow.flatMap((text) => parseNetwork(text) ?? []));
    this.#probe = createProbe({ networks: this.#networks, agentTls: this.#options.agentTls, ...this.#scriptRules });
  }

  /** Why a check would not be run; undefined: it would. */
  refuse(kind: "http" | "tcp", target: string): string | undefined {
    return validateTarget(this.#networks, kind, target);
  }

  /** The same for a check of any kind. */
  refuseCheck(definition: CheckDefinition): string | undefined {
    return refuseCheck({ networks: this.#networks, ...this.#scriptRules }, definition);
  }

  get #scriptRules(): ScriptRules {
    const { hasScripts, commands } = this.#options.config.checks;
    return { runsScripts: hasScripts, commands };
  }

  stop(): void {
    this.#runner.stop();
  }

  #onUnrun({ count, reason }: UnrunChecks): void {
    const { metrics, logger } = this.#options;
    metrics.set("konsul_checks_unrun", count);
    if (count > 0 && !this.#hasUnrun) {
      logger.warn("This agent cannot run checks that are registered: their state is not known", { reason });
    }
    this.#hasUnrun = count > 0;
  }
}

function serversOf(node: RaftNode): Servers {
  const { leader, membership } = node.status().core;
  const names = serverNodeNames(membership.members);
  return {
    leader: leader === undefined ? undefined : (names.get(leader) ?? ""),
    nodes: [...names.values()],
  };
}
