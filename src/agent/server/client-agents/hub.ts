import { ByteWriter, EMPTY_BYTES, format, fromUtf8, pause, repeat, type Clock } from "../../../base/index.ts";
import { asciiLower, SERF_HEALTH, type RegistryChange } from "../../../fsm/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import { encodeMembership } from "../../../raft/index.ts";
import { AwakeClock, type Replica } from "../../../replica/index.ts";
import { Calls, machineId, type Connection, type Introduction, type TcpTransport } from "../../../transport/index.ts";
import {
  datacenterMismatch,
  departureFormat,
  formerServerFormat,
  prepareMessage,
  readMessage,
  sendMessage,
  STREAM_PROTOCOL,
  type HistoryClaim,
  type HistoryVerdict,
  type MessageOf,
  type StreamMessage,
} from "../../protocol/messages.ts";
import { AclFeed } from "./acl-feed.ts";
import { HeartbeatReports, type HeartbeatReportsOptions } from "./heartbeat-reports.ts";
import { compareHistory, confirmHistory, lastPoint } from "./history-check.ts";
import {
  mayTakeOver,
  NOT_WRITTEN,
  registryIndex,
  secretsIn,
  servicesOf,
  writeForMachine,
  type Authorize,
} from "./node-writes.ts";
import { RegistryFeed } from "./registry-feed.ts";
import type { RequestLimits } from "./request-limits.ts";
import { RequestReceiver } from "./request-receiver.ts";
import type { Fetch, Session } from "./session.ts";
import type { UnrelatedAgents } from "./unrelated-agents.ts";

/** A client agent sends a heartbeat every 3 s. */
const SILENCE_MS_MAX = 9_000;
/** On a standby connection it sends one every 30 s. */
const IDLE_MS_MAX = 90_000;
const POLL_MS = 1_000;
const TICK_MS = 200;
const AGE_MS_MAX = 2 ** 40;
/** So many client agents get a frame in one turn of the event loop, so that Raft's messages never wait long. */
const SENDS_IN_TURN = 200;
/** A client agent that reads more slowly than the catalog changes is disconnected, and then resynchronises. */
const QUEUE_BYTES_MAX = 32 * 1024 * 1024;
/** A full sync pauses while this many bytes are queued. */
const SYNC_QUEUE_BYTES_MAX = 8 * 1024 * 1024;
const QUEUE_POLL_MS = 20;
/** The request that removes a machine may have come through its connection, and gets its response first. */
const REMOVED_MS = 250;
const SECRETS_MAX = 100;

export interface HubOptions {
  readonly clock: Clock;
  readonly node: Pick<RaftNode, "status" | "observe" | "appliedLog">;
  readonly replica: HeartbeatReportsOptions["replica"] & Pick<Replica, "freshness" | "lag">;
  readonly transport: Pick<TcpTransport, "serveAgents">;
  readonly limitsOf?: (connection: Connection) => RequestLimits;
  readonly unrelated?: Pick<UnrelatedAgents, "refusalOf">;
  readonly cluster: Omit<MessageOf<"welcome">, "kind" | "protocol" | "lineage" | "isKnown" | "history">;
  readonly reportToLeader: HeartbeatReportsOptions["reportToLeader"];
  /** Whether another server has a different state, from which a client agent may have filled its cache. */
  readonly doServersDiffer?: () => boolean;
  /** Counts the bytes sent to keep the client agents' caches up to date. */
  readonly onSent: (bytes: number) => void;
  /** The delay until a change has been sent to all client agents. */
  readonly onDelay?: (seconds: number) => void;
}

/** Holds the connections of all client agents that chose this server. */
export class ClientAgentHub {
  readonly #options: HubOptions;
  readonly #sessions = new Map<Connection, Session>();
  /** For calls, which name the peer of their connection. */
  readonly #sessionOfPeer = new WeakMap<Introduction, Session>();
  readonly #calls: Calls;
  readonly #feed: RegistryFeed;
  readonly #acl: AclFeed;
  /** A pause of this server must not count as missed heartbeats. */
  readonly #awake: AwakeClock;
  readonly #reports: HeartbeatReports;
  readonly #startedAt: number;
  readonly #ends: readonly (() => void)[];
  #fetchFor: ((machine: string) => Fetch) | undefined;
  #authorize: Authorize | undefined;
  /** A cache up to this index may have come from a server with a different state. */
  #suspectTo = 0;
  /** False: this server is stopping. */
  isAccepting = true;
  /** Handles the call `dns`. */
  resolveName: ((body: Uint8Array) => Promise<Uint8Array>) | undefined;
  /** Handles the call `dns-change`. */
  untilNameChanges: (() => Promise<Uint8Array>) | undefined;

  constructor(options: HubOptions) {
    this.#options = options;
    const { clock, node, replica, transport } = options;
    this.#startedAt = clock.now();
    this.#calls = new Calls(clock);
    // A call that cannot be decoded or executed gets an empty response.
    this.#calls.serve(
      ({ method, body, peer }, answer) => void this.#handle(method, body, peer).then(answer, () => answer(EMPTY_BYTES)),
    );
    this.#awake = new AwakeClock(clock);
    this.#reports = new HeartbeatReports({
      ...options,
      sessions: () => this.sessions.filter(({ hello }) => hello !== undefined),
      awakeNow: () => this.#awake.now(),
      mayTakeOver: async (session) => this.#mayTakeOver(session),
    });
    this.#acl = new AclFeed({ clock, replica, broadcast: (message) => this.#broadcast(message) });
    this.#feed = new RegistryFeed({
      clock,
      fsm: replica.fsm,
      point: () => lastPoint(options),
      isPublic: !options.cluster.hasAccessControl,
      send: (frame, since) => {
        // A client agent must learn of a revocation before the changes that follow it.
        this.#acl.flush();
        return this.#sendToAll(
          frame,
          ({ isLive }) => isLive,
          () => options.onDelay?.(Math.max(0, clock.wall() - since) / 1000),
        );
      },
      onReset: () => this.#resyncAll(),
    });
    node.observe({
      onObservation: ({ kind }) => {
        if (kind === "leader" || kind === "membership") this.#broadcast(this.#members());
      },
    });
    transport.serveAgents({
      onReady: (connection, peer) => this.#onReady(connection, peer),
      onFrame: (connection, frame) => {
        const session = this.#sessions.get(connection);
        if (session === undefined) return;
        session.heardAt = this.#awake.now();
        if (frame.kind === "agent") this.#onMessage(connection, session, readMessage(frame.body));
        else this.#calls.onFrame(connection, frame);
      },
      onClosed: (connection) => {
        const session = this.#sessions.get(connection);
        if (session === undefined) return;
        session.hello = undefined;
        session.requests.endAll();
        this.#acl.remove(session);
        this.#sessions.delete(connection);
      },
    });
    this.#ends = [
      repeat(clock, TICK_MS, () => this.#awake.tick()),
      repeat(clock, POLL_MS, () => this.#closeSilent()),
      replica.fsm.registry.onChange((change) => this.#closeRemoved(change)),
      replica.lag.onChange(() => this.#broadcast(this.#pong())),
      this.#feed.stop,
      this.#reports.stop,
    ];
  }

  /**
   * Starts serving requests. `fetchFor` returns the handler for a machine's clients, and `authorize` checks their
   * registrations.
   */
  serveRequests(fetchFor: (machine: string) => Fetch, authorize: Authorize): void {
    [this.#fetchFor, this.#authorize] = [fetchFor, authorize];
    for (const session of this.#sessions.values()) session.fetch = undefined;
  }

  /** Includes standby connections. */
  get sessions(): readonly Session[] {
    return [...this.#sessions.values()];
  }

  /** Sends the whole catalog to each client agent, also to one that comes later with a cache from before now. */
  replaceCaches(): void {
    this.#suspectTo = this.#options.replica.fsm.stateIndex;
    this.#resyncAll();
  }

  /** Sends the client agents to other servers. Their requests are still served until the peer port closes. */
  stop(): void {
    for (const end of this.#ends) end();
    this.#acl.stop();
    this.#broadcast({ kind: "leave", to: "" });
  }

  #onReady(connection: Connection, peer: Introduction): void {
    const { name, id, boot, publicKey } = peer;
    // The handshake has proved the key.
    if (id !== machineId(publicKey)) return connection.close();
    const { clock, replica, limitsOf } = this.#options;
    const requests = new RequestReceiver({
      clock,
      limits: limitsOf?.(connection),
      send: (message) => sendMessage(connection, message),
      fetch: (request) => {
        session.fetch ??= this.#fetchFor?.(name) ?? ((): Response => new Response(null, { status: 503 }));
        return session.fetch(request);
      },
      registryIndex: () => registryIndex(replica.fsm),
      stateIndex: () => replica.fsm.stateIndex,
    });
    const session: Session = {
      name,
      id,
      boot,
      requests,
      send: (message) => void sendMessage(connection, message),
      fetch: undefined,
      hello: undefined,
      isLive: false,
      catchUps: 0,
      pointIndex: undefined,
      heardAt: this.#awake.now(),
      awayMs: 0,
      secrets: new Set(),
      problems: [],
      refusal: undefined,
    };
    this.#sessions.set(connection, session);
    this.#sessionOfPeer.set(peer, session);
    this.#acl.add(session);
  }

  async #handle(method: string, body: Uint8Array, agent: Introduction): Promise<Uint8Array> {
    const { fsm } = this.#options.replica;
    const session = this.#sessionOfPeer.get(agent);
    if (method === "rights" && session !== undefined) return this.#acl.fetch(session, body);
    if (method === "dns") return this.resolveName?.(body) ?? EMPTY_BYTES;
    if (method === "dns-change") return this.untilNameChanges?.() ?? EMPTY_BYTES;
    if (method === "is-removed") return confirmation(this.#isRemoved(body));
    if (method === "depart") return confirmation(this.#depart(agent, format.decode(departureFormat, body).awayMs));
    // It would change the services of the machine whose data directory was copied.
    if (this.#reports.isDuplicate(agent)) return method === "write" ? NOT_WRITTEN : EMPTY_BYTES;
    if (method === "drop-former-node") return confirmation(this.#reports.dropFormerNode(agent, fromUtf8(body)));
    if (method === "services") {
      // A stale read could miss services, which would then be lost permanently.
      const failure = await this.#options.replica.prepareRead({ isConsistent: true });
      return failure === undefined ? servicesOf(fsm, agent, this.#options.cluster.hasAccessControl) : EMPTY_BYTES;
    }
    const authorize = this.#authorize;
    // It comes before `hello`, when a duplicate is not detected yet. A critical machine has no running agent to disturb.
    const isReturning =
      method === "write-if-critical" && fsm.registry.checkOn(agent.name, SERF_HEALTH)?.status === "critical";
    if ((method !== "write" && !isReturning) || authorize === undefined) return EMPTY_BYTES;
    if (fsm.registry.node(agent.name)?.kind !== "machine") await this.#claim(agent, secretsIn(body));
    return writeForMachine(this.#options.replica, { agent, body, authorize });
  }

  async #isRemoved(body: Uint8Array): Promise<boolean> {
    const { cluster, node, replica } = this.#options;
    const { clusterId, nodeId } = format.decode(formerServerFormat, body);
    if (clusterId !== cluster.clusterId || (await replica.prepareRead({ isConsistent: true })) !== undefined)
      return false;
    return [...node.status().core.committedMembership.members.values()].every(({ id }) => id !== nodeId);
  }

  /** The tokens of its services may allow the machine to take over its node. */
  async #claim({ id, boot }: Introduction, secrets: readonly string[]): Promise<void> {
    for (const session of this.#sessions.values()) {
      if (session.id !== id || session.boot !== boot) continue;
      const known = session.secrets.size;
      for (const secret of secrets)
        if (secret !== "" && session.secrets.size < SECRETS_MAX) session.secrets.add(secret);
      if (session.secrets.size > known) await this.#reports.list(session);
    }
  }

  async #mayTakeOver({ name, secrets }: Session): Promise<boolean | undefined> {
    const { replica, cluster } = this.#options;
    const authorize = this.#authorize;
    if (!cluster.hasAccessControl) return true;
    return authorize && mayTakeOver(replica.fsm.registry, name, { secrets, authorize }).catch(() => undefined);
  }

  /** A machine that was removed must connect again, and so prove a join token that is valid now. */
  #closeRemoved({ nodes }: RegistryChange): void {
    const { clock, replica } = this.#options;
    const removed = new Set(nodes.filter((name) => replica.fsm.registry.node(name) === undefined));
    if (removed.size === 0) return;
    for (const [connection, session] of this.#sessions) {
      // One that was rejected under this name may have it now.
      if (!removed.has(asciiLower(session.name)) || (session.refusal?.text ?? "") !== "") continue;
      [session.hello, session.isLive] = [undefined, false];
      clock.at(clock.now() + REMOVED_MS, () => connection.close());
    }
  }

  #onMessage(connection: Connection, session: Session, message: StreamMessage): void {
    if (message.kind === "ping") sendMessage(connection, this.#pong(session));
    else if (message.kind === "hello") this.#onHello(connection, session, message);
    else if (message.kind === "left") [session.hello, session.isLive] = [undefined, false];
    else if (message.kind === "trouble") {
      session.serviceProblems = message.services;
      session.problems =
        message.problem === "" ? [] : [{ kind: message.problem, text: message.text }, ...(message.others ?? [])];
    } else if (message.kind !== "bye") session.requests.onMessage(message);
  }

  #onHello(connection: Connection, session: Session, hello: MessageOf<"hello">, verdict?: HistoryVerdict): void {
    const { clock, replica, cluster, unrelated } = this.#options;
    // The client agent would take an old state for the current one.
    if (!replica.hasCaughtUp() || !this.isAccepting) return connection.close();
    const [{ lineage }, isKnown] = [replica.freshness(), this.#reports.isKnown(session)];
    const refusal = isKnown ? undefined : unrelated?.refusalOf(session.name, hello.lineage);
    if (refusal !== undefined) return connection.reject("other-cluster", refusal);
    const index = registryIndex(replica.fsm);
    const claim = hello.history;
    // The claim's age is that at the `hello`, so the uptime must not grow while the claim is pending.
    const uptimeMs = clock.now() - this.#startedAt;
    const compare = (one: HistoryClaim): HistoryVerdict =>
      one.lineage === lineage ? compareHistory(this.#options, one, uptimeMs) : "same";
    const history = verdict ?? (claim && compare(claim));
    const welcome = { protocol: STREAM_PROTOCOL, lineage, isKnown, index, ...(history && { history }), ...cluster };
    sendMessage(connection, { kind: "welcome", ...welcome });
    // The agent sees the same in the welcome, and disconnects.
    if (datacenterMismatch(hello, { ...cluster, isKnown }) !== undefined) return;
    [session.hello, session.awayMs] = [hello, 0];
    // The agent ignores what arrives before a welcome, so all its state follows each one.
    if (session.refusal !== undefined) session.send({ kind: "listed", refusal: session.refusal.text });
    sendMessage(connection, this.#members());
    const isSuspect = hello.index <= this.#suspectTo || this.#options.doServersDiffer?.() === true;
    const isUsable = !isSuspect && hello.lineage === lineage && history !== "differs" && history !== "unknown";
    const catchUp = (): void => this.#catchUp(connection, session, isUsable ? hello.index : 0);
    session.pointIndex = history === undefined || history === "pending" ? undefined : 0;
    if (claim === undefined || history !== "pending") catchUp();
    else {
      session.isLive = false;
      void confirmHistory(this.#options, {
        compare: () => compare(claim),
        isWanted: () => session.hello === hello,
        catchUp,
        onSame: () => {
          session.pointIndex = 0;
          // Its point tells the agent the verdict, for which its anti-entropy waits.
          session.send(this.#pong(session));
        },
        onLost: (lost) => this.#onHello(connection, session, hello, lost),
      });
    }
    void this.#reports.list(session);
  }

  async #depart({ id, boot }: Introduction, awayMs: number): Promise<boolean> {
    const own = [...this.#sessions.values()].filter((session) => session.id === id && session.boot === boot);
    const session = own.find(({ hello }) => hello !== undefined) ?? own[0];
    return session !== undefined && this.#reports.depart(session, awayMs);
  }

  #catchUp(connection: Connection, session: Session, index: number): void {
    session.isLive = false;
    session.catchUps += 1;
    const { catchUps } = session;
    // A restore may start another sync meanwhile. Only the last one may send, or the client agent would mix the two.
    const isLast = (): boolean => session.catchUps === catchUps;
    const live = (): void => {
      if (isLast()) session.isLive = true;
    };
    void this.#feed.catchUp(index, (frame) => (isLast() ? this.#sendNext(connection, frame) : undefined), live);
  }

  /** Backpressure: the promise resolves when the queue has drained. A full sync may be larger than any queue. */
  #sendNext(connection: Connection, frame: Uint8Array): Promise<void> | undefined {
    this.#send(connection, frame);
    const isFull = (): boolean => connection.queuedBytes > SYNC_QUEUE_BYTES_MAX;
    const { clock } = this.#options;
    const drained = async (): Promise<void> => {
      while (isFull()) await pause(clock, QUEUE_POLL_MS);
    };
    return isFull() ? drained() : undefined;
  }

  #resyncAll(): void {
    for (const [connection, session] of this.#sessions)
      if (session.hello !== undefined) this.#catchUp(connection, session, 0);
  }

  #members(): StreamMessage {
    const { core } = this.#options.node.status();
    const membership = encodeMembership(core.committedMembership);
    return { kind: "members", membership, leader: core.leader ?? "", term: core.term };
  }

  /** `session`: its only recipient. */
  #pong(session?: Session): StreamMessage {
    const { clock, replica } = this.#options;
    const ageMs = Math.min(Math.round(replica.freshness().ageMs + this.#feed.unsentMs), AGE_MS_MAX);
    const isDue = session?.hello !== undefined && (session.pointIndex ?? Infinity) < replica.fsm.appliedIndex;
    const point = isDue ? lastPoint(this.#options) : undefined;
    if (isDue && point !== undefined) session.pointIndex = point.index;
    const extra = { ...(session && { time: Math.max(0, Math.round(clock.wall())) }), ...(point && { point }) };
    return { kind: "pong", ageMs, stateIndex: replica.fsm.stateIndex, lag: replica.lag.state, ...extra };
  }

  #broadcast(message: StreamMessage): void {
    this.#sendToAll(prepareMessage(message, new ByteWriter()), ({ hello }) => hello !== undefined);
  }

  /** Returns the number of recipients. */
  #sendToAll(frame: Uint8Array, isMeant: (session: Session) => boolean, done?: () => void): number {
    const targets = [...this.#sessions].filter(([, session]) => isMeant(session)).map(([connection]) => connection);
    const next = (): void => {
      for (const connection of targets.splice(0, SENDS_IN_TURN))
        if (connection.queuedBytes > QUEUE_BYTES_MAX) connection.close();
        else this.#send(connection, frame);
      if (targets.length > 0) this.#options.clock.defer(next);
      else done?.();
    };
    const { length } = targets;
    next();
    return length;
  }

  #send(connection: Connection, frame: Uint8Array): void {
    connection.sendPrepared(frame);
    this.#options.onSent(frame.length);
  }

  #closeSilent(): void {
    const now = this.#awake.now();
    for (const [connection, { hello, heardAt }] of this.#sessions)
      if (now - heardAt > (hello === undefined ? IDLE_MS_MAX : SILENCE_MS_MAX)) connection.close();
  }
}

/** Never empty, which would mean that this release does not know the call. */
async function confirmation(isDone: Promise<boolean>): Promise<Uint8Array> {
  return Uint8Array.of((await isDone.catch(() => false)) ? 1 : 0);
}
