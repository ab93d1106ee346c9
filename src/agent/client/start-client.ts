import { createApp, RequestMetrics, type HttpServer } from "../../api/http/index.ts";
import { withOwnFindings } from "../../api/native/index.ts";
import type { ClientAgentParts } from "../../app/index.ts";
import { inTime, ok, pause, VERSION, type MemberKey, type Result } from "../../base/index.ts";
import { commandSince, createKonsulFsm } from "../../fsm/index.ts";
import { agentNodeFields, Replica } from "../../replica/index.ts";
import { observeProcess } from "../../telemetry/index.ts";
import { roomForWatchesIn } from "../agent-budget.ts";
import { auditFileOf, type AuditFile } from "../audit-file.ts";
import { reloadCertificates, stopCertificates, type CertificateFiles } from "../certificates.ts";
import { apisOf, forOwnHosts, guardsOf } from "../compose-http.ts";
import { STREAM_PROTOCOL, type MessageOf, type StreamMessage } from "../protocol/messages.ts";
import type { Agent } from "../running-agent.ts";
import { startDns } from "../start-dns.ts";
import type { StartOptions } from "../start-options.ts";
import { StickyEvent } from "../sticky-event.ts";
import { sweepRowCaches } from "../sweep-row-caches.ts";
import { AclCache, permissionsFile } from "./acl-cache.ts";
import { AclMarker } from "./acl-marker.ts";
import { CatalogStore } from "./catalog-store.ts";
import { initialClusterInfo, updateClusterInfo, type ClusterInfo } from "./cluster-info.ts";
import { clientContext } from "./context.ts";
import { depart, leavesCluster } from "./departure.ts";
import { ClientLookups } from "./dns-lookups.ts";
import { FollowedNode } from "./followed-node.ts";
import { clientDialer } from "./identity.ts";
import { KnownHistory } from "./known-history.ts";
import { Link, NORMAL_AGE_MS } from "./link.ts";
import { nodeAddress, serviceAddress } from "./local-addresses.ts";
import { OwnProblems } from "./own-problems.ts";
import { RESTART_MS_MAX } from "./reconcile.ts";
import { RegistryCache } from "./registry-cache.ts";
import { RequestRouter } from "./routing.ts";
import { ServerAddresses } from "./server-addresses.ts";
import type { Dialer } from "./server-connection.ts";
import { ServerTime } from "./server-time.ts";
import { ServiceHost } from "./service-host.ts";
import type { StateFile } from "./state-file.ts";
import { withoutStored } from "./without-stored.ts";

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
const JOIN_MS_MAX = 10_000;
const JOIN_POLL_MS = 20;
/** An eighth of a server's: a client agent has no memory guard, and its memory counts on every host. */
const JOIN_BYTES_MAX = 2 * 1024 * 1024;

class ClientAgent implements Agent {
  readonly #options: StartOptions;
  readonly #server: HttpServer;
  readonly #files: CertificateFiles;
  readonly #id: string;
  readonly #node: FollowedNode;
  readonly #replica: Replica;
  readonly #cache: RegistryCache;
  readonly #store: CatalogStore;
  readonly #history: KnownHistory;
  readonly #time: ServerTime;
  readonly #acl: AclCache;
  readonly #addresses: ServerAddresses;
  readonly #link: Link;
  readonly #router: RequestRouter;
  readonly #services: ServiceHost;
  readonly #problems: OwnProblems;
  readonly #cluster: ClusterInfo;
  readonly #aclFile: StateFile;
  readonly #aclMarker: AclMarker;
  readonly #requests: RequestMetrics;
  readonly #audit: AuditFile | undefined;
  readonly #process: ReturnType<typeof observeProcess>;
  readonly #lookups: ClientLookups;
  readonly #stopDns: () => void;
  readonly #stopSweeps: () => void;
  readonly #halt = new StickyEvent<string>();
  readonly #stopRequest = new StickyEvent<undefined>();
  readonly onHalt = this.#halt.listen;
  readonly onStopRequest = this.#stopRequest.listen;
  #isAskedToLeave = false;
  /** Why the node is not in the catalog; empty: it is; undefined: no server has said yet. */
  #refusal: string | undefined;

  constructor(options: StartOptions, server: HttpServer, files: CertificateFiles) {
    [this.#options, this.#server, this.#files] = [options, server, files];
    const { config, clock, logger } = options;
    const fsm = createKonsulFsm({ watchWindow: 1, joinBytesMax: JOIN_BYTES_MAX });
    const { id, self, dialer } = clientDialer(options, files);
    this.#id = id;
    this.#problems = new OwnProblems(options, files.metrics, (message) => this.#link.server?.send(message));
    this.#cluster = initialClusterInfo(config);
    this.#aclMarker = new AclMarker(options);
    if (this.#aclMarker.exists) this.#cluster.access.isEnabled = true;
    this.#time = new ServerTime(clock);
    this.#history = new KnownHistory(options, fsm.registry);
    this.#cache = new RegistryCache({
      clock,
      fsm,
      onFollowed: (index) => this.#node.onFollowed(index),
      onUnreadable: (reason) => {
        logger.warn("This release cannot decode the servers' catalog, and forwards all requests to them", { reason });
        this.#problems.set("machine_too_old", reason);
      },
    });
    this.#node = new FollowedNode({
      clock,
      self,
      index: () => fsm.appliedIndex,
      currentAt: () => this.#cache.currentAt,
    });
    const limited = { limits: config.limits, roomForWatches: roomForWatchesIn(options.budget) };
    this.#replica = new Replica({ node: this.#node, fsm, clock, ...limited, normalAgeMs: NORMAL_AGE_MS });
    this.#addresses = new ServerAddresses(options);
    this.#store = this.#createStore();
    this.#link = this.#createLink(dialer);
    options.joins.onChange(() => this.#link.onNewAddresses());
    this.#services = this.#createServices(self);
    this.#aclFile = permissionsFile(options);
    this.#acl = new AclCache({
      states: [fsm, this.#services.own.fsm],
      link: this.#link,
      catalog: this.#cache,
      // The cache's time is that much behind the clock.
      graceEnd: () => clock.now() + Math.max(0, this.#cluster.access.staleMsMax - NORMAL_AGE_MS),
      file: this.#aclFile,
    });
    this.#router = new RequestRouter({
      clock,
      link: this.#link,
      leader: () => this.#node.leaderAddress,
      cache: this.#cache,
      acl: this.#acl,
      access: this.#cluster.access,
      services: this.#services,
      clusterVersion: this.#replica.clusterVersion.bind(this.#replica),
    });
    this.#requests = new RequestMetrics(files.metrics);
    this.#audit = auditFileOf(options);
    this.#process = observeProcess(files.metrics, clock, clock.wall() - performance.now());
    this.#observeCache();
    this.#serve();
    this.#lookups = this.#createLookups();
    this.#stopDns = this.#startDns();
    this.#stopSweeps = sweepRowCaches(clock, fsm.registry);
    if (config.raft.nodeId !== "")
      logger.warn("raft.node_id has no effect on a client agent: its ID is derived from its key", { id });
    if (this.#isWaitingForJoin) logger.warn("This client agent knows no server, and waits for a join");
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
    return this.#node.status().core.isForming ? "the cluster is still forming" : undefined;
  }

  async reload(): Promise<void> {
    void this.#options.joins.refresh();
    const reloads = [reloadCertificates(this.#files), this.#services.reload(), this.#options.polls.refresh()];
    this.#serve();
    await Promise.all(reloads);
  }

  async stop(deadline: number): Promise<void> {
    const { clock, config, logger } = this.#options;
    stopCertificates(this.#files);
    this.#options.polls.stop();
    // A new timer for each phase: even past the deadline, streams get a turn of the event loop to send their end.
    const byDeadline = async (phase: Promise<unknown> | undefined): Promise<unknown> =>
      inTime(clock, deadline, Promise.resolve(phase), undefined);
    await byDeadline(this.#server.drain?.());
    this.#stopDns();
    this.#stopSweeps();
    this.#replica.stop();
    this.#services.stop();
    await byDeadline(this.#server.stop(false));
    await this.#server.stop(true);
    const stored = this.#store.close();
    const isLeaving = this.#isAskedToLeave || (await leavesCluster(config.machine, logger));
    const closed = this.#services.close({ isRestarting: !isLeaving });
    if (isLeaving) this.#addresses.forget();
    // A node that this agent was refused is not its own to remove.
    if (this.#cluster.clusterId !== "" && (this.#refusal ?? "") === "") {
      const departure = {
        awayMs: isLeaving ? 0 : RESTART_MS_MAX,
        end: Math.min(deadline, clock.now() + DEPARTURE_MS_MAX),
      };
      if (!(await depart(clock, this.#link, departure)))
        logger.warn("No server has confirmed that this agent stops: its node will turn critical after agents.ttl");
    }
    this.#link.stop();
    this.#options.joins.stop();
    this.#process.stop();
    // Last, so that the servers learn of the stop even if the disk hangs.
    await closed;
    await stored;
    await this.#audit?.close();
    if (this.#cache.isReady) this.#history.store();
    for (const file of [this.#history, this.#addresses, this.#aclFile, this.#aclMarker]) await file?.settle();
  }

  #createLink(dialer: Dialer): Link {
    const { config, clock, logger } = this.#options;
    return new Link({
      clock,
      random: Math.random,
      ...dialer,
      addresses: () => this.#addresses.all,
      hello: (server) => {
        this.#services.own.sync.sendFailures(server);
        return {
          protocol: STREAM_PROTOCOL,
          version: VERSION,
          address: nodeAddress(config, server.localAddress),
          meta: Object.entries(config.nodeMeta),
          ...this.#cache.position,
          history: this.#history.claim({
            stateIndex: Math.max(this.#link.seenIndex, this.#cache.isReady ? this.#cache.index : 0),
            catalogIndex: this.#router.writtenTo,
          }),
          ...(config.datacenter.isWritten ? { datacenter: config.datacenter.value } : {}),
        };
      },
      onMessage: (message) => this.#onMessage(message),
      onAlone: () => {
        this.#node.forgetLeader();
        this.#store.poll("alone");
        void this.#options.joins.refresh();
      },
      onServerLost: () => this.#files.metrics.increase("konsul_server_changes_total"),
      logger,
    });
  }

  #createServices(self: MemberKey): ServiceHost {
    return new ServiceHost({
      options: this.#options,
      metrics: this.#files.metrics,
      self,
      link: this.#link,
      cache: this.#cache,
      history: this.#history,
      catalog: withoutStored(this.#replica.fsm, this.#cache),
      onProblem: (why) => this.#problems.set("machine_not_synced", why),
      onDiskProblem: (why) => this.#problems.set("machine_disk", why),
      onServiceProblems: (problems) => this.#problems.setServices(problems),
    });
  }

  #createStore(): CatalogStore {
    return new CatalogStore({
      ...this.#options,
      cache: this.#cache,
      registry: this.#replica.fsm.registry,
      cluster: this.#cluster,
      hadAcls: this.#aclMarker.exists,
      hasPermissions: () => this.#acl.hasAnonymous,
      isWaitingForJoin: () => this.#isWaitingForJoin,
      onClusterChange: () => this.#serve(),
    });
  }

  #createLookups(): ClientLookups {
    const { clock, config } = this.#options;
    // The stored catalog does not tell which queries and links exist, and a client would cache NXDOMAIN.
    const isSupported = (): boolean =>
      (this.#cache.isStored && this.#link.server === undefined) ||
      this.#replica.clusterVersion() >= commandSince("query-set");
    return new ClientLookups({ clock, settings: config.dns, link: this.#link, isSupported });
  }

  #startDns(): () => void {
    const { config, clock, logger } = this.#options;
    const parts = { config, clock, logger, replica: this.#replica, metrics: this.#files.metrics };
    return startDns(
      {
        ...parts,
        budget: this.#options.budget.ports.dns,
        lookups: this.#lookups,
        ownNode: () => config.raft.nodeName,
        cluster: this.#cluster,
        hasPermissions: () => this.#acl.hasAnonymous,
      },
      this.#halt.emit,
    );
  }

  #observeCache(): void {
    const { metrics } = this.#files;
    metrics.onScrape(() => {
      const ageMs = this.#cache.isReady ? this.#replica.freshness().ageMs : Infinity;
      metrics.set("konsul_copy_age_seconds", Math.min(ageMs / 1000, 1e9));
      metrics.set("konsul_copy_rows", this.#replica.fsm.registry.rows.count());
    });
  }

  #serve(): void {
    const { config } = this.#options;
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
      catalog: () => (this.#cache.isReady ? this.#replica.fsm.registry : undefined),
      isIndexLost: (index, startedAt) => this.#cache.isIndexLost(index, startedAt),
      serverAddress: () => this.#addresses.all[0],
      datacenters: async () => this.#router.datacenters(),
      join: async (address) => this.#join(address),
    };
    const { metrics } = this.#files;
    const parts = { options: this.#options, metrics, replica: this.#replica, services: this.#services, acl: this.#acl };
    const context = clientContext(
      { ...parts, clock: this.#time.clock, link: this.#link, stopNode, clientAgent },
      this.#cluster,
    );
    this.#services.tokens.judgeBy(context, this.#acl);
    const apis = apisOf(config);
    const app = createApp(context, {
      apis,
      requests: this.#requests,
      execute: async (endpoint, incoming) =>
        withOwnFindings(context, incoming, await this.#router.execute(endpoint, context, incoming)),
      guards: guardsOf(config, context.clock),
      audit: this.#audit,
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
      !this.#cache.isStored && this.#replica.fsm.registry.node(config.raft.nodeName)?.id === this.#id;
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
    if (this.#link.server !== undefined) this.#cache.confirm(this.#link.server.confirmedAt);
    if (message.kind === "pong") this.#store.poll("pong");
    // This message follows each welcome, and has the cluster's version.
    if (message.kind === "members" && this.#options.config.dns.port.value !== 0) this.#lookups.refreshLinks();
  }

  #onWelcome(welcome: MessageOf<"welcome">): void {
    const isLost = this.#history.begin(welcome);
    if (isLost) this.#cache.outdate();
    this.#cache.isUnconfirmed = this.#history.isPending;
    const isNewHistory = this.#cache.begin(welcome) || isLost;
    if (isNewHistory) this.#router.forgetWrites();
    this.#services.own.sync.onConnected(isNewHistory, welcome.index);
    const hasChanged = updateClusterInfo(this.#cluster, welcome);
    this.#aclMarker.set(welcome.hasAccessControl);
    this.#refreshAcl();
    this.#problems.send();
    if (hasChanged) this.#serve();
  }

  #onMembers(message: MessageOf<"members">): void {
    this.#node.learn(message);
    this.#addresses.setMembers(this.#node.addresses);
  }

  #onPong({ time, point }: MessageOf<"pong">): void {
    const server = this.#link.connection;
    if (server !== undefined && time !== undefined) this.#time.take(time, server);
    if (this.#link.server !== undefined) this.#history.onPong(point);
    this.#cache.isUnconfirmed = this.#history.isPending;
    this.#services.own.sync.onChanges();
    this.#problems.setSkewed(this.#time.skewMs !== 0);
    this.#problems.poll();
    // A busy server may have left the last request without a response.
    this.#resolveAnonymous();
    if (this.#cluster.access.isEnabled) this.#acl.refreshSome();
  }

  #onListed({ refusal }: MessageOf<"listed">): void {
    const { logger, config } = this.#options;
    this.#refusal = refusal;
    this.#services.own.sync.onListed(refusal === "");
    if (refusal === "") logger.info("This machine is in the catalog", { name: config.raft.nodeName });
    else logger.warn("This machine is not in the catalog", { reason: refusal });
  }

  #onRows(message: MessageOf<"rows">): void {
    const endsFullSync = message.from === 0 && !message.hasMore;
    if (endsFullSync) this.#replica.lists.clear();
    if (!this.#cache.take(message)) return this.#link.sayHello();
    if (!message.hasMore) this.#history.onRows(message.point, this.#cache.isReady);
    if (endsFullSync) this.#services.own.sync.onFullSync();
    else this.#services.own.sync.onChanges();
  }

  #refreshAcl(secretHashes?: readonly string[]): void {
    this.#acl.invalidate(secretHashes);
    if (secretHashes === undefined) this.#services.tokens.invalidate();
    this.#resolveAnonymous();
  }

  /** DNS always needs the anonymous token's permissions. They are fetched only if they are unknown or outdated. */
  #resolveAnonymous(): void {
    if (this.#cluster.access.isEnabled) void this.#acl.resolve("");
  }
}
