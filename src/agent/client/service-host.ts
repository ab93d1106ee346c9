import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Context } from "../../app/index.ts";
import { messageOf, repeat, type MemberKey } from "../../base/index.ts";
import { RegistryKeeper, type Replica } from "../../replica/index.ts";
import type { Metrics } from "../../telemetry/index.ts";
import { ActiveChecks } from "../active-checks.ts";
import { declaredByConsul, readDeclared, type ConsulServices, type Declared } from "../declared-services.ts";
import type { StartOptions } from "../start-options.ts";
import type { Link } from "./link.ts";
import { LocalServices } from "./local-services.ts";
import { ServiceStore } from "./service-store.ts";

const FILE = "services.json";

export interface ServiceHostOptions {
  readonly options: StartOptions;
  readonly metrics: Metrics;
  readonly self: MemberKey;
  readonly link: Link;
  /** Holds the copy. */
  readonly replica: Replica;
  /** What the cluster does not know of this machine's services, and why; empty: it knows all of them. */
  readonly onTrouble: (why: string) => void;
}

const LOOK_MS = 2_000;

/** The services of this machine, with everything that looks after them. */
export class ServiceHost {
  readonly own: LocalServices;
  readonly #options: StartOptions;
  readonly #keeper: RegistryKeeper;
  readonly #checks: ActiveChecks;
  readonly #onTrouble: ServiceHostOptions["onTrouble"];
  /** By the place where it is: the files or the servers. */
  readonly #troubles = new Map<string, string>();
  #declared: Declared | undefined;
  #consul: ConsulServices | undefined;
  readonly #endLooks: () => void;

  constructor({ options, metrics, self, link, replica, onTrouble }: ServiceHostOptions) {
    [this.#options, this.#onTrouble] = [options, onTrouble];
    const { config, clock, logger, isDev } = options;
    const warn = (why: string): void =>
      logger.warn("This machine cannot remember its services over a restart", { file: FILE, why });
    const own = new LocalServices({
      clock,
      self,
      name: config.raft.nodeName,
      limits: config.limits,
      link,
      copy: replica.fsm,
      memory: new ServiceStore(isDev ? undefined : join(config.dataDir, FILE), warn),
      onRefused: (why) => this.#tell("servers", why),
    });
    this.own = own;
    this.#keeper = new RegistryKeeper({
      fsm: own.fsm,
      clock,
      leadingTerm: own.leadingTerm.bind(own),
      confirm: async () => Promise.resolve(undefined),
      write: own.write.bind(own),
      clusterVersion: own.clusterVersion.bind(own),
      onHeartbeat: () => metrics.increase("konsul_service_heartbeats_total"),
      onExpired: (count) => metrics.increase("konsul_expired_services_total", {}, count),
    });
    const ownNode = (): string => config.raft.nodeName;
    this.#checks = new ActiveChecks({ config, clock, logger, node: own.node, replica: own, metrics, ownNode });
    void this.#readFiles();
    this.#endLooks = repeat(clock, LOOK_MS, async () => this.#readFiles());
  }

  /** The parts of the node for routes about these services. */
  get parts(): Pick<Context, "replica" | "registry" | "services" | "refuseDefinition"> {
    const { services } = this.#options.config;
    return {
      replica: this.own,
      registry: this.#keeper,
      services: { ...services, refuseCheck: this.#checks.refuse.bind(this.#checks) },
      refuseDefinition: this.#checks.refuseCheck.bind(this.#checks),
    };
  }

  reload(): void {
    this.#checks.reload();
    void this.#readFiles();
  }

  stop(): void {
    this.#endLooks();
    this.#keeper.leading.stop();
    this.#checks.stop();
    this.own.stop();
  }

  async #readFiles(): Promise<void> {
    const { config } = this.#options;
    const consul = this.#options.consulServices?.();
    // They are read again at a reload alone.
    if (consul !== undefined && consul === this.#consul) return;
    this.#consul = consul;
    const options = { node: config.raft.nodeName, defaults: this.parts.services };
    try {
      const declared =
        consul === undefined ? await readDeclared(config.machine.services, options) : declaredByConsul(consul, options);
      this.#tell("files", "");
      if (isDeepStrictEqual(declared, this.#declared)) return;
      this.#declared = declared;
      await this.own.declare(declared);
    } catch (cause) {
      // The services stay as they were.
      this.#tell("files", messageOf(cause));
    }
  }

  #tell(place: "files" | "servers", why: string): void {
    if (why === (this.#troubles.get(place) ?? "")) return;
    this.#troubles.set(place, why);
    if (why !== "") this.#options.logger.warn("The cluster does not know all services of this machine", { why });
    this.#onTrouble([...this.#troubles.values()].filter((one) => one !== "").join("; "));
  }
}
