import { createApp, RequestMetrics, type HttpServer } from "../../api/http/index.ts";
import { withOwnFindings } from "../../api/native/index.ts";
import type { ClientAgentParts } from "../../app/index.ts";
import { inTime, ok, pause, VERSION, type Result } from "../../base/index.ts";
import { agentNodeFields } from "../../replica/index.ts";
import { observeProcess } from "../../telemetry/index.ts";
import { auditFileOf, type AuditFile } from "../audit-file.ts";
import { reloadCertificates, stopCertificates, type CertificateFiles } from "../certificates.ts";
import { apisOf, composeStarting, forOwnHosts, guardsOf } from "../compose-http.ts";
import { STREAM_PROTOCOL, type MessageOf, type StreamMessage } from "../protocol/messages.ts";
import type { Agent } from "../running-agent.ts";
import { startDns } from "../start-dns.ts";
import type { StartOptions } from "../start-options.ts";
import { StickyEvent } from "../sticky-event.ts";
import { sweepRowCaches } from "../sweep-row-caches.ts";
import { updateClusterInfo, whyUnprotected } from "./cluster-info.ts";
import { clientContext } from "./context.ts";
import { depart, leavesCluster } from "./departure.ts";
import { ClientLookups } from "./dns-lookups.ts";
import { hostServices, type Hosting } from "./host-services.ts";
import { clientDialer, tlsOfChecks } from "./identity.ts";
import { Link } from "./link.ts";
import { nodeAddress, serviceAddress } from "./local-addresses.ts";
import { openCatalog, type Catalog } from "./open-catalog.ts";
import { OwnProblems } from "./own-problems.ts";
import { RESTART_MS_MAX } from "./reconcile.ts";
import { ServerAddresses } from "./server-addresses.ts";
import type { Dialer } from "./server-connection.ts";
import { ServerTime } from "./server-time.ts";

/** Starts a client agent. It serves HTTP and DNS at once, and connects to a server in the background. */
export function startClientAgent(
  options: StartOptions,
  server: HttpServer,
  files: CertificateFiles,
): Result<Agent, string> {
  return ok(new ClientAgent(options, server, files));
}

/** Long enough for an election and a failover. */
const DEPARTURE_MS_MAX = 8_000;
/** Under a short `limits.shutdown_timeout`, this much remains for the writes on the last connections. */
const FINISH_DRAIN_MS = 250;
const JOIN_MS_MAX = 10_000;
const JOIN_POLL_MS = 20;

/** What the HTTP and DNS ports keep over a reload. */
interface Serving {
  readonly requests: RequestMetrics;
  readonly audit: AuditFile | undefined;
  readonly process: ReturnType<typeof observeProcess>;
  readonly lookups: ClientLookups;
  readonly stopDns: () => void;
  readonly stopSweeps: () => void;
}

class ClientAgent implements Agent {
  readonly #options: StartOptions;
  readonly #server: HttpServer;
  readonly #files: CertificateFiles;
  readonly #id: string;
  readonly #problems: OwnProblems;
  readonly #time: ServerTime;
  readonly #addresses: ServerAddresses;
  readonly #catalog: Catalog;
  readonly #link: Link;
  readonly #hosting: Hosting;
  readonly #serving: Serving;
  readonly #halt = new StickyEvent<string>();
  readonly #stopRequest = new StickyEvent<undefined>();
  readonly onHalt = this.#halt.listen;
  readonly onStopRequest = this.#stopRequest.listen;
  #isAskedToLeave = false;
  /** Why the node is not in the catalog; empty: it is; undefined: no server has said yet. */
  #refusal: string | undefined;

  constructor(given: StartOptions, server: HttpServer, files: CertificateFiles) {
    const isReloadRejected = (): boolean => given.isReloadRejected() || this.#link.areCredentialsRejected;
    const options = { ...given, isReloadRejected };
    const { config, clock, logger } = options;
    const { id, self, dialer } = clientDialer(options, files);
    this.#options = options;
    this.#server = server;
    this.#files = files;
    this.#id = id;
    this.#problems = new OwnProblems(options, files, (message) => this.#link.server?.send(message));
    this.#time = new ServerTime(clock);
    this.#addresses = new ServerAddresses(options);

    this.#catalog = openCatalog(options, self, {
      problems: this.#problems,
      hasPermissions: () => this.#hosting.acl.hasAnonymous,
      isWaitingForJoin: () => this.#isWaitingForJoin,
      onClusterChange: () => this.#serveHttp(),
    });
    this.#link = this.#connect(dialer);
    this.#hosting = hostServices(options, this.#catalog, {
      self,
      link: this.#link,
      metrics: files.metrics,
      agentTls: () => tlsOfChecks(files, dialer),
      problems: this.#problems,
    });
    this.#serving = this.#serve();

    if (config.raft.nodeId !== "")
      logger.warn("raft.node_id has no effect on a client agent: its ID is derived from its key", { id });
    if (this.#isWaitingForJoin) logger.warn("This client agent knows no server, and waits for a join");
  }

  #connect(dialer: Dialer): Link {
    const { config, clock, logger } = this.#options;
    const link = new Link({
      clock,
      random: Math.random,
      ...dialer,
      addresses: () => this.#addresses.all,
      hello: (server) => {
        this.#hosting.services.own.sync.sendFailures(server);
        return {
          protocol: STREAM_PROTOCOL,
          version: VERSION,
          address: nodeAddress(config, server.localAddress),
          meta: Object.entries(config.nodeMeta),
          ...this.#catalog.cache.position,
          history: this.#catalog.history.claim({
            stateIndex: Math.max(this.#link.seenIndex, this.#catalog.cache.isReady ? this.#catalog.cache.index : 0),
            catalogIndex: this.#hosting.router.writtenTo,
          }),
          ...(config.datacenter.isWritten ? { datacenter: config.datacenter.value } : {}),
        };
      },
      onMessage: (message) => this.#onMessage(message),
      onAlone: () => {
        this.#catalog.node.forgetLeader();
        this.#catalog.store.poll("alone");
        void this.#options.joins.refresh();
      },
      onServerLost: () => this.#files.metrics.increase("konsul_server_changes_total"),
      logger,
    });
    this.#options.joins.onChange(() => link.onNewAddresses());
    return link;
  }

  #serve(): Serving {
    const { clock } = this.#options;
    const { metrics } = this.#files;
    const requests = new RequestMetrics(metrics);
    const audit = auditFileOf(this.#options);
    const process = observeProcess(metrics, clock, clock.wall() - performance.now());
    this.#observeCache();
    this.#serveHttp({ requests, audit });
    const lookups = this.#createLookups();
    const stopDns = this.#startDns(lookups);
    const stopSweeps = sweepRowCaches(clock, this.#catalog.replica.fsm.registry, this.#options.config);
    return { requests, audit, process, lookups, stopDns, stopSweeps };
  }

  get #isWaitingForJoin(): boolean {
    return !this.#options.joins.isConfigured && this.#addresses.all.length === 0;
  }

  get port(): number {
    return this.#server.port;
  }

  /** An agent that waits for a join has started: the command that joins it may come from a unit that waits for it. */
  notReady(): string | undefined {
    const isConnecting = this.#link.server === undefined && !this.#isWaitingForJoin;
    if (isConnecting) return "it is not connected to a server";
    if (this.#catalog.node.status().core.isForming) return "the cluster is still forming";
    return whyUnprotected(this.#options, this.#catalog.cluster);
  }

  async reload(): Promise<void> {
    void this.#options.joins.refresh();
    const reloads = [reloadCertificates(this.#files), this.#hosting.services.reload(), this.#options.polls.refresh()];
    this.#serveHttp();
    await Promise.all(reloads);
  }

  async stop(deadline: number): Promise<void> {
    const { clock, config, logger } = this.#options;
    this.#hosting.router.isStopping = true;
    stopCertificates(this.#files);
    this.#options.polls.stop();
    // A new timer for each phase: even past the deadline, streams get a turn of the event loop to send their end.
    const byDeadline = async (phase: Promise<unknown> | undefined): Promise<unknown> =>
      inTime(clock, deadline, Promise.resolve(phase), undefined);
    await inTime(clock, deadline - FINISH_DRAIN_MS, Promise.resolve(this.#server.drainWhileAccepting?.()), undefined);
    await byDeadline(this.#server.finishDrain?.());
    this.#serving.stopDns();
    this.#serving.stopSweeps();
    this.#catalog.replica.stop();
    this.#hosting.waiting.end();
    this.#hosting.services.stop();
    await byDeadline(this.#server.stop(false));
    await this.#server.stop(true);
    const stored = this.#catalog.store.close();
    const isLeaving = this.#isAskedToLeave || (await leavesCluster(config.machine, logger));
    const closed = this.#hosting.services.close({ isRestarting: !isLeaving });
    if (isLeaving) this.#addresses.forget();
    // A node that this agent was refused is not its own to remove.
    if (this.#catalog.cluster.clusterId !== "" && (this.#refusal ?? "") === "") {
      const departure = {
        awayMs: isLeaving ? 0 : RESTART_MS_MAX,
        end: Math.min(deadline, clock.now() + DEPARTURE_MS_MAX),
      };
      if (!(await depart(clock, this.#link, departure)))
        logger.warn("No server has confirmed that this agent stops: its node will turn critical after agents.ttl");
    }
    this.#link.stop();
    this.#options.joins.stop();
    this.#serving.process.stop();
    // Last, so that the servers learn of the stop even if the disk hangs.
    await closed;
    await stored;
    await this.#serving.audit?.close();
    if (this.#catalog.cache.isReady) this.#catalog.history.store();
    for (const file of [this.#catalog.history, this.#addresses, this.#hosting.aclFile, this.#catalog.aclMarker])
      await file?.settle();
  }

  #createLookups(): ClientLookups {
    const { clock, config } = this.#options;
    const { registry } = this.#catalog.replica.fsm;
    return new ClientLookups({ clock, settings: config.dns, link: this.#link, registry });
  }

  #startDns(lookups: ClientLookups): () => void {
    const { config, clock, logger } = this.#options;
    const parts = { config, clock, logger, replica: this.#catalog.replica, metrics: this.#files.metrics };
    return startDns(
      {
        ...parts,
        budget: this.#options.budget.ports.dns,
        lookups,
        ownNode: () => config.raft.nodeName,
        cluster: this.#catalog.cluster,
        hasPermissions: () => this.#hosting.acl.hasAnonymous,
        isUnprotected: () => whyUnprotected(this.#options, this.#catalog.cluster) !== undefined,
      },
      this.#halt.emit,
    );
  }

  #observeCache(): void {
    const { metrics } = this.#files;
    metrics.onScrape(() => {
      const ageMs = this.#catalog.cache.isReady ? this.#catalog.replica.freshness().ageMs : Infinity;
      metrics.set("konsul_copy_age_seconds", Math.min(ageMs / 1000, 1e9));
      metrics.set("konsul_copy_rows", this.#catalog.replica.fsm.registry.rows.count());
    });
  }

  #serveHttp({ requests, audit }: Pick<Serving, "requests" | "audit"> = this.#serving): void {
    const { config, logger } = this.#options;
    const reason = whyUnprotected(this.#options, this.#catalog.cluster);
    if (reason !== undefined) {
      logger.error(`All requests are rejected, because ${reason}`);
      return this.#server.serve(composeStarting(() => ({ code: "no_leader", reason }), config));
    }
    const stopNode = (): void => {
      this.#isAskedToLeave = true;
      this.#stopRequest.emit(undefined);
    };
    const clientAgent: ClientAgentParts = {
      node: () => {
        const address = nodeAddress(config, this.#link.connection?.localAddress);
        return { name: config.raft.nodeName, id: this.#id, ...agentNodeFields(address, config.nodeMeta) };
      },
      serviceAddress: () => serviceAddress(config, this.#link.connection?.localAddress),
      catalog: () => (this.#catalog.cache.isReady ? this.#catalog.replica.fsm.registry : undefined),
      isIndexLost: (index, startedAt) => this.#catalog.cache.isIndexLost(index, startedAt),
      serverAddress: () => this.#addresses.all[0],
      datacenters: async () => this.#hosting.router.datacenters(),
      join: async (address) => this.#join(address),
    };
    const { metrics } = this.#files;
    const parts = {
      options: this.#options,
      metrics,
      replica: this.#catalog.replica,
      services: this.#hosting.services,
      acl: this.#hosting.acl,
    };
    const context = clientContext(
      { ...parts, clock: this.#time.clock, link: this.#link, stopNode, clientAgent },
      this.#catalog.cluster,
    );
    this.#hosting.services.tokens.judgeBy(context, this.#hosting.acl);
    const apis = apisOf(config);
    const app = createApp(context, {
      apis,
      requests,
      execute: async (endpoint, incoming) =>
        withOwnFindings(context, incoming, await this.#hosting.router.execute(endpoint, context, incoming)),
      guards: guardsOf(config, context.clock),
      audit,
    });
    this.#server.serve(forOwnHosts(app, apis, config));
  }

  /** Connects to this server, and waits until the cache shows this machine. Returns why that failed. */
  async #join(address: string): Promise<string | undefined> {
    const { clock, config } = this.#options;
    const link = this.#link;
    const [end, failures] = [clock.now() + JOIN_MS_MAX, link.failures];
    this.#addresses.add(address);
    this.#refusal = undefined;
    link.connectTo(address);
    const isListed = (): boolean =>
      !this.#catalog.cache.isStored && this.#catalog.replica.fsm.registry.node(config.raft.nodeName)?.id === this.#id;
    const isSettled = (): boolean =>
      link.server === undefined ? link.failures > failures : isListed() || (this.#refusal ?? "") !== "";
    while (!isSettled() && clock.now() < end) await pause(clock, JOIN_POLL_MS);
    if (link.server !== undefined) return this.#refusal === "" ? undefined : this.#refusal;
    this.#addresses.delete(address);
    return link.lastFailure === "" ? "it does not respond" : link.lastFailure;
  }

  #onMessage(message: StreamMessage): void {
    if (message.kind === "welcome") this.#onWelcome(message);
    else if (message.kind === "members") this.#onMembers(message);
    else if (message.kind === "pong") this.#onPong(message);
    else if (message.kind === "rights") this.#refreshAcl(message.secretHashes);
    else if (message.kind === "listed") this.#onListed(message);
    else if (message.kind === "rows") this.#onRows(message);
    if (this.#link.server !== undefined) this.#catalog.cache.confirm(this.#link.server.confirmedAt);
    if (message.kind === "pong") this.#catalog.store.poll("pong");
    // This message follows each welcome, and has the cluster's version.
    if (message.kind === "members" && this.#options.config.dns.port.value !== 0) this.#serving.lookups.refreshLinks();
  }

  #onWelcome(welcome: MessageOf<"welcome">): void {
    const isLost = this.#catalog.history.begin(welcome);
    if (isLost) this.#catalog.cache.outdate();
    this.#catalog.cache.isUnconfirmed = this.#catalog.history.isPending;
    const isNewHistory = this.#catalog.cache.begin(welcome) || isLost;
    if (isNewHistory) this.#hosting.router.forgetWrites();
    this.#hosting.services.own.sync.onConnected(isNewHistory, welcome.index);
    const hasChanged = updateClusterInfo(this.#catalog.cluster, welcome);
    this.#catalog.aclMarker.set(welcome.hasAccessControl);
    this.#refreshAcl();
    this.#problems.send();
    if (hasChanged) this.#serveHttp();
  }

  #onMembers(message: MessageOf<"members">): void {
    this.#catalog.node.learn(message);
    this.#addresses.setMembers(this.#catalog.node.addresses);
  }

  #onPong({ time, point }: MessageOf<"pong">): void {
    const server = this.#link.connection;
    if (server !== undefined && time !== undefined) this.#time.take(time, server);
    if (this.#link.server !== undefined) this.#catalog.history.onPong(point);
    this.#catalog.cache.isUnconfirmed = this.#catalog.history.isPending;
    this.#hosting.services.own.sync.onChanges();
    this.#problems.setSkewed(this.#time.skewMs !== 0);
    this.#problems.poll();
    this.#problems.setAudit(this.#serving.audit?.problem());
    // A busy server may have left the last request without a response.
    this.#resolveAnonymous();
    if (this.#catalog.cluster.access.isEnabled) this.#hosting.acl.refreshSome();
  }

  #onListed({ refusal }: MessageOf<"listed">): void {
    const { logger, config } = this.#options;
    this.#refusal = refusal;
    this.#hosting.services.own.sync.onListed(refusal === "");
    if (refusal === "") logger.info("This machine is in the catalog", { name: config.raft.nodeName });
    else logger.warn("This machine is not in the catalog", { reason: refusal });
  }

  #onRows(message: MessageOf<"rows">): void {
    const endsFullSync = message.from === 0 && !message.hasMore;
    if (endsFullSync) this.#catalog.replica.lists.clear();
    if (!this.#catalog.cache.take(message)) return this.#link.sayHello();
    if (!message.hasMore) this.#catalog.history.onRows(message.point, this.#catalog.cache.isReady);
    if (endsFullSync) this.#hosting.services.own.sync.onFullSync();
    else this.#hosting.services.own.sync.onChanges();
  }

  #refreshAcl(secretHashes?: readonly string[]): void {
    this.#hosting.acl.invalidate(secretHashes);
    if (secretHashes === undefined) this.#hosting.services.tokens.invalidate();
    this.#resolveAnonymous();
  }

  /** DNS always needs the anonymous token's permissions. They are fetched only if they are unknown or outdated. */
  #resolveAnonymous(): void {
    if (this.#catalog.cluster.access.isEnabled) void this.#hosting.acl.resolve("");
  }
}
