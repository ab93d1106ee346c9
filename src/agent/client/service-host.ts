import { isDeepStrictEqual } from "node:util";
import type { Context } from "../../app/index.ts";
import { messageOf, repeat, type MemberKey } from "../../base/index.ts";
import { readInBackground, SerialTask } from "../../disk/index.ts";
import { rowsOn, type PlacedInstance } from "../../fsm/index.ts";
import { RegistryKeeper, type ServiceProblem } from "../../replica/index.ts";
import type { Metrics } from "../../telemetry/index.ts";
import { ActiveChecks, type ActiveChecksOptions } from "../active-checks.ts";
import { declaredByConsul, readServiceFiles, type Declared, type ServiceFiles } from "../declared-services.ts";
import type { StartOptions } from "../start-options.ts";
import { LastValidTexts } from "./last-valid-texts.ts";
import { LocalServices, type LocalServicesOptions } from "./local-services.ts";
import { ServiceProblems } from "./service-problems.ts";
import { ServiceStore } from "./service-store.ts";
import { monitorSync } from "./sync-monitor.ts";
import { TokenMonitor } from "./token-monitor.ts";

export interface ServiceHostOptions extends Pick<LocalServicesOptions, "link" | "cache" | "catalog" | "history"> {
  readonly options: StartOptions;
  readonly metrics: Metrics;
  readonly self: MemberKey;
  readonly agentTls: ActiveChecksOptions["agentTls"];
  /** Why the catalog lacks some of this machine's services; empty: it has all. */
  readonly onProblem: (why: string) => void;
  /** Why they cannot be stored; empty: they can. */
  readonly onDiskProblem: (why: string) => void;
  /** Gets all current ones every few seconds. */
  readonly onServiceProblems: (problems: readonly ServiceProblem[]) => void;
}

const POLL_MS = 2_000;

/** The services of this machine, with what maintains them: TTLs, health checks and service files. */
export class ServiceHost {
  readonly own: LocalServices;
  readonly tokens: TokenMonitor;
  readonly #options: StartOptions;
  readonly #store: ServiceStore;
  readonly #lastTexts: LastValidTexts;
  readonly #keeper: RegistryKeeper;
  readonly #checks: ActiveChecks;
  readonly #onProblem: ServiceHostOptions["onProblem"];
  readonly #problems = { files: "", servers: "", monitor: "" };
  /** The files as they were last read, so that a poll parses only after a change. */
  #files: ServiceFiles | undefined;
  readonly #reads = new SerialTask(async () => this.#readFiles());
  #isReloadDue = false;
  #isStopped = false;
  readonly #stopPolling: () => void;
  readonly #stopMonitor: () => void;
  readonly #stopReports: () => void;

  constructor({
    options,
    metrics,
    onProblem,
    onDiskProblem,
    onServiceProblems,
    agentTls,
    ...parts
  }: ServiceHostOptions) {
    [this.#options, this.#onProblem] = [options, onProblem];
    const { config, clock, logger, isDev } = options;
    const name = config.raft.nodeName;
    const warn = (why: string): void =>
      logger.warn("Cannot persist this machine's services", { file: "services.json", why });
    this.#store = new ServiceStore({ directory: isDev ? undefined : config.dataDir, clock, name, warn });
    this.#lastTexts = new LastValidTexts(options);
    const former = this.#store.renamedFrom;
    if (former !== undefined) logger.info("This machine has a new node name, and keeps its services", { former, name });
    const own = new LocalServices({
      ...parts,
      clock,
      name,
      limits: config.limits,
      store: this.#store,
      onProblem: (why) => this.#report("servers", why),
    });
    this.own = own;
    const onLate = (why: string): void => this.#report("monitor", why);
    this.#stopMonitor = monitorSync(own.sync, { clock, logger, metrics, onProblem: onLate });
    const monitored = { clock, name, own, store: this.#store };
    this.tokens = new TokenMonitor({ ...monitored, logger });
    const problems = new ServiceProblems({ ...parts, ...monitored, tokens: this.tokens });
    this.#stopReports = repeat(clock, POLL_MS, () => {
      onDiskProblem(this.#store.checkDisk());
      onServiceProblems(problems.find());
    });
    this.#keeper = new RegistryKeeper({
      fsm: own.fsm,
      clock,
      changes: own.changes,
      leadingTerm: own.leadingTerm.bind(own),
      confirm: async () => Promise.resolve(undefined),
      write: own.writeWithoutDisk.bind(own),
      writeReport: own.write.bind(own),
      clusterVersion: own.clusterVersion.bind(own),
      onHeartbeat: () => metrics.increase("konsul_service_heartbeats_total"),
      onRenewed: own.onRenewed.bind(own),
      onExpired: (count) => metrics.increase("konsul_expired_services_total", {}, count),
    });
    this.#checks = new ActiveChecks({
      config,
      clock,
      logger,
      metrics,
      node: own.node,
      replica: own,
      write: own.writeWithoutDisk.bind(own),
      agentTls,
      ownNode: () => name,
      otherNodes: () => (parts.cache.isReady ? parts.catalog.registry : undefined),
    });
    // The first read blocks, so that no request finds the agent without the services of its files.
    void this.#readFiles({ isStart: true });
    // Consul's configuration is read again only by a reload.
    const isPolled = options.consulServices === undefined;
    this.#stopPolling = isPolled ? repeat(clock, POLL_MS, async () => this.#reads.run()) : (): void => undefined;
  }

  /** The parts of the context for routes about these services. */
  get parts(): Pick<Context, "replica" | "registry" | "services" | "refuseDefinition"> {
    const { services } = this.#options.config;
    return {
      replica: this.own,
      registry: this.#keeper,
      services: { ...services, refuseCheck: this.#checks.refuse.bind(this.#checks) },
      refuseDefinition: this.#checks.refuseCheck.bind(this.#checks),
    };
  }

  /**
   * Whether the servers have this instance as it is, and its checks have passed since its last registration. A repeated
   * registration keeps their results, which may be those of the application's previous release.
   */
  isConfirmed({ instance: { id }, checks }: PlacedInstance): boolean {
    const since = this.own.registeredAt.get(id) ?? -Infinity;
    const own = checks.filter(({ serviceId }) => serviceId === id);
    return (
      !this.own.sync.entries.unsynced.has(id) &&
      own.every((check) => check.status === "passing" && this.#checks.hasPassedSince(check, since))
    );
  }

  /** Applies the files even if they are unchanged, which undoes what the API did to their services. */
  async reload(): Promise<void> {
    this.#checks.reload();
    this.#isReloadDue = true;
    await this.#reads.run();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopPolling();
    this.#stopMonitor();
    this.#stopReports();
    this.tokens.stop();
    this.#keeper.leading.stop();
    this.#checks.stop();
    this.own.stop();
  }

  /** Call this after the last request. */
  async close({ isRestarting }: { readonly isRestarting: boolean }): Promise<void> {
    this.#store.compact({ isRestarting });
    await Promise.all([this.#store.settle(), this.#lastTexts.settle()]);
  }

  async #readFiles({ isStart = false } = {}): Promise<void> {
    const { config, logger, consulServices } = this.#options;
    const options = { node: config.raft.nodeName, defaults: this.parts.services };
    try {
      let declared: Declared;
      if (consulServices === undefined) {
        const previous = this.#isReloadDue ? undefined : this.#files;
        [this.#files, this.#isReloadDue] = [undefined, false];
        const read = (): ServiceFiles => readServiceFiles(config.machine.services);
        this.#files = isStart ? read() : await readInBackground(read);
        if (this.#isStopped || isDeepStrictEqual(this.#files, previous)) return;
        for (const file of this.#files.ignored)
          logger.warn("Ignoring a file in machine.services: its extension is not .yaml, .yml, .json or .hcl", { file });
        for (const directory of this.#files.misplaced)
          logger.warn("Ignoring service files in a subdirectory of machine.services: move them up", { directory });
        for (const file of this.#files.empty)
          logger.warn("A service file is empty, and keeps its former services: remove it to deregister them", { file });
        const present = rowsOn(this.own.fsm.registry, options.node).instances;
        declared = await this.#lastTexts.parse(this.#files, { ...options, present });
      } else declared = declaredByConsul(consulServices(), options);
      this.own.declare(declared);
      this.#report("files", declared.problems?.join("; ") ?? "");
    } catch (cause) {
      // The services stay as they were.
      this.#report("files", messageOf(cause));
    }
  }

  #report(source: "files" | "servers" | "monitor", why: string): void {
    if (why === this.#problems[source]) return;
    this.#problems[source] = why;
    if (why !== "" && source !== "monitor")
      this.#options.logger.warn("The catalog lacks some services of this machine", { why });
    const all = Object.values(this.#problems).filter((one) => one !== "");
    this.#onProblem(all.join("; "));
  }
}
