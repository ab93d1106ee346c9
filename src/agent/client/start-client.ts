import { join } from "node:path";
import { createApp, RequestMetrics, RouteTable, type HttpServer } from "../../api/http/index.ts";
import { ok, VERSION, type Result } from "../../base/index.ts";
import { createKonsulFsm } from "../../fsm/index.ts";
import { Replica } from "../../replica/index.ts";
import { observeProcess } from "../../telemetry/index.ts";
import { AuditFile } from "../audit-file.ts";
import type { CertificateFiles } from "../certificates.ts";
import { apisOf, forOwnHosts, guardsOf } from "../compose-http.ts";
import { STREAM_PROTOCOL, type MessageOf, type StreamMessage } from "../protocol/messages.ts";
import type { Agent } from "../running-agent.ts";
import { startDns } from "../start-dns.ts";
import type { StartOptions } from "../start-options.ts";
import { StickyEvent } from "../sticky-event.ts";
import { AclCache } from "./acl-cache.ts";
import { AclMarker } from "./acl-marker.ts";
import { initialClusterInfo, updateClusterInfo, type ClusterInfo } from "./cluster-info.ts";
import { clientContext } from "./context.ts";
import { FollowedNode } from "./followed-node.ts";
import { clientDialer } from "./identity.ts";
import { leavesCluster } from "./leave-on-stop.ts";
import { Link } from "./link.ts";
import { RegistryCache } from "./registry-cache.ts";
import { RequestRouter } from "./routing.ts";
import { ServiceHost } from "./service-host.ts";
import { StateFile } from "./state-file.ts";

/** Starts the agent of a machine that is no server. */
export function startClientAgent(
  options: StartOptions,
  server: HttpServer,
  files: CertificateFiles,
): Result<Agent, string> {
  return ok(new ClientAgent(options, server, files));
}

/** An agent that starts again is back within this time. */
const AWAY_MS = 60_000;

class ClientAgent implements Agent {
  readonly #options: StartOptions;
  readonly #server: HttpServer;
  readonly #files: CertificateFiles;
  readonly #node: FollowedNode;
  readonly #replica: Replica;
  readonly #cache: RegistryCache;
  readonly #acl: AclCache;
  readonly #link: Link;
  readonly #router: RequestRouter;
  readonly #services: ServiceHost;
  /** What this machine cannot do, for operators. */
  #trouble = { problem: "", text: "" };
  /** What the servers say of the cluster. */
  readonly #cluster: ClusterInfo;
  readonly #aclMarker: AclMarker;
  readonly #requests: RequestMetrics;
  readonly #audit: AuditFile | undefined;
  readonly #process: ReturnType<typeof observeProcess>;
  #endDns: (() => void) | undefined;
  readonly #halt = new StickyEvent<string>();
  readonly #stopRequest = new StickyEvent<undefined>();
  readonly onHalt = this.#halt.listen;
  readonly onStopRequest = this.#stopRequest.listen;
  /** A client asked for it. */
  #isAskedToLeave = false;
  /** When a server with a leader last gave a sign of life. */
  #heardAt = -Infinity;

  constructor(options: StartOptions, server: HttpServer, files: CertificateFiles) {
    [this.#options, this.#server, this.#files] = [options, server, files];
    const { config, clock, logger } = options;
    const fsm = createKonsulFsm({ watchWindow: 1 });
    const { self, connections } = clientDialer(options, files);
    this.#cluster = initialClusterInfo(config);
    this.#aclMarker = new AclMarker(options);
    if (this.#aclMarker.exists) this.#cluster.access.isEnabled = true;
    this.#node = new FollowedNode({ clock, self, index: () => fsm.appliedIndex, heardAt: () => this.#heardAt });
    this.#replica = new Replica({ node: this.#node, fsm, clock, limits: config.limits });
    this.#cache = new RegistryCache({
      fsm,
      onFollowed: (index) => this.#node.onFollowed(index),
      onUnreadable: (reason) => {
        logger.warn("This release cannot read what the servers send: they answer all requests", { reason });
        this.#tellTrouble("machine_too_old", reason);
      },
    });
    this.#link = new Link({
      clock,
      random: Math.random,
      connections,
      addresses: () => [...config.raft.joinAddresses, ...this.#node.addresses],
      hello: ({ localAddress }) => ({
        protocol: STREAM_PROTOCOL,
        version: VERSION,
        address: config.httpAdvertiseAddress === "" ? localAddress : config.httpAdvertiseAddress,
        meta: Object.entries(config.nodeMeta),
        ...this.#cache.position,
      }),
      onMessage: (message) => this.#onMessage(message),
      onAlone: () => this.#node.forgetLeader(),
      onServerLost: () => files.metrics.increase("konsul_server_changes_total"),
      logger,
    });
    this.#services = new ServiceHost({
      options,
      metrics: files.metrics,
      self,
      link: this.#link,
      replica: this.#replica,
      onTrouble: (why) => this.#tellTrouble(why === "" ? "" : "machine_not_synced", why),
    });
    const file = new StateFile(options.isDev ? undefined : join(config.dataDir, "rights.json"), (why) =>
      logger.warn("This machine cannot remember the rights of its clients over a restart", { why }),
    );
    this.#acl = new AclCache({ states: [fsm, this.#services.own.fsm], link: this.#link, file });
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
    this.#audit = config.auditFile === "" ? undefined : new AuditFile(config.auditFile, logger);
    this.#process = observeProcess(files.metrics, clock, clock.wall() - performance.now());
    this.#observeCopy();
    this.#serve();
  }

  get port(): number {
    return this.#server.port;
  }

  notReady(): string | undefined {
    return this.#link.server === undefined ? "no server has taken this machine in" : undefined;
  }

  reload(): void {
    this.#files.http?.reload();
    this.#files.peer?.reload();
    this.#services.reload();
    this.#serve();
  }

  async stop(deadline: number): Promise<void> {
    const { clock } = this.#options;
    this.#endDns?.();
    this.#replica.stop();
    this.#services.stop();
    const late = new Promise<void>((resolve) => void clock.at(deadline, resolve));
    await Promise.race([this.#server.stop(false), late]);
    await this.#server.stop(true);
    await this.#audit?.settle();
    const isLeaving = this.#isAskedToLeave || (await leavesCluster(this.#options.config.machine));
    await this.#link.sayGoodbye(isLeaving ? 0 : AWAY_MS);
    this.#link.stop();
    this.#process.stop();
  }

  #observeCopy(): void {
    const { metrics } = this.#files;
    metrics.onScrape(() => {
      const ageMs = this.#cache.isReady ? this.#replica.freshness().lastContactMs : Infinity;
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
    const { metrics } = this.#files;
    const parts = { options: this.#options, metrics, replica: this.#replica, services: this.#services, stopNode };
    const context = clientContext(parts, this.#cluster);
    const apis = apisOf(config);
    const app = createApp(context, {
      table: new RouteTable(apis, this.#requests),
      requests: this.#requests,
      execute: async (endpoint, incoming) => this.#router.execute(endpoint, context, incoming),
      guards: guardsOf(config, context.clock),
      audit: this.#audit?.write.bind(this.#audit),
    });
    this.#server.serve(forOwnHosts(app, apis, config));
  }

  #onMessage(message: StreamMessage): void {
    if (message.kind === "welcome") this.#onWelcome(message);
    else if (message.kind === "members") this.#node.learn(message);
    else if (message.kind === "pong") this.#onPong(message);
    else if (message.kind === "rights") this.#learnRights();
    else if (message.kind === "listed") this.#onListed(message);
    else if (message.kind === "rows" && !this.#cache.take(message)) this.#link.sayHello();
  }

  #onPong({ silenceMs }: MessageOf<"pong">): void {
    // The next server may have heard the leader less recently than the last one, or never.
    this.#heardAt = Math.max(this.#heardAt, this.#options.clock.now() - silenceMs);
    // A busy server may have left the last question unanswered.
    this.#knowAnonymous();
  }

  #onListed({ refusal }: MessageOf<"listed">): void {
    const { logger } = this.#options;
    this.#services.own.onListed(refusal === "");
    if (refusal === "") logger.info("This machine is in the registry", { name: this.#options.config.raft.nodeName });
    else logger.warn("This machine is not in the registry", { reason: refusal });
  }

  #tellTrouble(problem: string, text: string): void {
    this.#trouble = { problem, text };
    this.#link.server?.send({ kind: "trouble", problem, text });
  }

  #onWelcome(welcome: MessageOf<"welcome">): void {
    if (this.#cache.begin(welcome)) this.#router.forgetWrites();
    const isOther = updateClusterInfo(this.#cluster, welcome);
    this.#aclMarker.set(welcome.hasAccessControl);
    this.#learnRights();
    if (this.#trouble.problem !== "") this.#tellTrouble(this.#trouble.problem, this.#trouble.text);
    if (isOther) this.#serve();
    if (this.#endDns !== undefined) return;
    const { config, clock, logger } = this.#options;
    const { datacenter, access } = this.#cluster;
    const { metrics } = this.#files;
    const hasRights = (): boolean => this.#acl.hasAnonymous;
    const parts = {
      config: { ...config, datacenter },
      replica: this.#replica,
      clock,
      metrics,
      logger,
      access,
      hasRights,
    };
    this.#endDns = startDns(parts, this.#halt.emit);
  }

  #learnRights(): void {
    this.#acl.invalidate();
    this.#knowAnonymous();
  }

  /** DNS needs the anonymous token's rights at any time. The server is asked only if they are unknown or outdated. */
  #knowAnonymous(): void {
    if (this.#cluster.access.isEnabled) void this.#acl.resolve("");
  }
}
