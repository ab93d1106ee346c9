import { repeat, SERVED_BY_HEADER, type Clock, type MemberKey } from "../base/index.ts";
import type { Replica } from "../replica/index.ts";
import { Calls, type Connection, type TcpTransport } from "../transport/index.ts";
import { RequestSender } from "./client/request-sender.ts";
import { readMessage, sendMessage, type MessageOf, type StreamMessage } from "./protocol/messages.ts";

const TICK_MS = 100;
const REDIAL_MS = { failed: 250, rejected: 5000 };
/** Requests wait so long for a connection, which covers an election. After that they do not wait until there is one. */
const WAIT_MS = 3000;
/** A server that has caught up takes its blocking queries back when it has forwarded nothing for so long. */
const LINGER_MS = 2000;

/** One connection, with the requests and calls on it. */
export interface Channel {
  readonly leader: MemberKey;
  readonly connection: Connection;
  readonly requests: RequestSender;
  readonly calls: Calls;
}

export interface LeaderConnectionOptions {
  readonly clock: Clock;
  readonly replica: Pick<Replica, "lag" | "status">;
  readonly transport: Pick<TcpTransport, "dialToForward">;
}

/**
 * The connection over which a server that is behind forwards requests. It is not Raft's, where they would wait behind
 * the entries that the server lacks.
 *
 * - A channel is *current* while it is needed and no other leader is known. Only that one gets requests.
 * - Then it is *retired*: its reads end, so that they start again elsewhere, and it closes after its last write.
 * - Without a need or a channel, no timer runs.
 */
export class LeaderConnection {
  readonly #options: LeaderConnectionOptions;
  readonly #retired = new Set<Channel>();
  #current: Channel | undefined;
  #waiting: PromiseWithResolvers<Channel | undefined> | undefined;
  #stopTicking: (() => void) | undefined;
  #neededAt = -Infinity;
  #waitsUntil = -Infinity;
  #dialsAt = -Infinity;
  #isStopped = false;

  constructor(options: LeaderConnectionOptions) {
    this.#options = options;
  }

  /** Undefined: the leader is out of reach. */
  async channel(): Promise<Channel | undefined> {
    const { clock } = this.#options;
    if (this.#isStopped) return undefined;
    if (!this.#isNeeded()) this.#waitsUntil = clock.now() + WAIT_MS;
    this.#neededAt = clock.now();
    if (this.#current?.connection.isReady === true) return this.#current;
    const { promise } = (this.#waiting ??= Promise.withResolvers());
    this.#stopTicking ??= repeat(clock, TICK_MS, () => this.#tick());
    this.#tick();
    return promise;
  }

  /** Writes in flight still get their responses, until the peer port closes. */
  stop(): void {
    this.#isStopped = true;
    this.#stopTicking?.();
    this.#retire();
    this.#resume(undefined);
  }

  #isNeeded(): boolean {
    return this.#options.clock.now() - this.#neededAt < LINGER_MS;
  }

  #tick(): void {
    const { clock, replica } = this.#options;
    const { core, self } = replica.status();
    const { isForwarding } = replica.lag;
    const now = clock.now();
    if (isForwarding) this.#neededAt = now;
    if (this.#current?.connection.isReady === true) this.#waitsUntil = now + WAIT_MS;
    if (!this.#isNeeded() || (core.leader !== undefined && core.leader !== this.#current?.leader)) this.#retire();
    const isDialDue = this.#isNeeded() && this.#current === undefined && now >= this.#dialsAt;
    if (isDialDue && core.leader !== undefined && core.leader !== self) this.#dial(core.leader);
    if (this.#current?.connection.isReady === true) this.#resume(this.#current);
    else if (now >= this.#waitsUntil || (this.#current === undefined && !isForwarding)) this.#resume(undefined);
    for (const { requests, connection } of this.#retired) if (requests.isIdle) connection.close();
    if (this.#isNeeded() || this.#retired.size > 0) return;
    this.#stopTicking?.();
    this.#stopTicking = undefined;
  }

  #resume(channel: Channel | undefined): void {
    this.#waiting?.resolve(channel);
    this.#waiting = undefined;
  }

  #retire(): void {
    const channel = this.#current;
    if (channel === undefined) return;
    this.#current = undefined;
    this.#retired.add(channel);
    const reason = "this server no longer forwards to that one";
    channel.requests.endRetriable(reason);
    channel.requests.endStreams(reason);
  }

  #dial(leader: MemberKey): void {
    const { clock, replica, transport } = this.#options;
    this.#dialsAt = clock.now() + REDIAL_MS.failed;
    const calls = new Calls(clock);
    const requests = new RequestSender((message) => connection !== undefined && sendMessage(connection, message));
    const connection: Connection | undefined = transport.dialToForward(leader, {
      onReady: () => {
        if (!this.#isStopped) this.#tick();
      },
      onFrame: (from, frame) => {
        if (frame.kind !== "agent") return calls.onFrame(from, frame);
        const message = readMessage(frame.body);
        if (isForClient(message)) replica.lag.noteShown(message.stateIndex);
        requests.onMessage(message);
      },
      // Requests must not wait for a leader that has rejected this server.
      onRejected: (_, reason) => {
        if (reason !== "refused-by-peer") return;
        this.#waitsUntil = -Infinity;
        this.#dialsAt = clock.now() + REDIAL_MS.rejected;
      },
      onClosed: (closed) => {
        if (this.#current?.connection === closed) this.#current = undefined;
        for (const one of this.#retired) if (one.connection === closed) this.#retired.delete(one);
        calls.onClosed(closed);
        requests.endAll("the connection was lost before the response arrived");
      },
    });
    if (connection?.isClosed === false) this.#current = { leader, connection, requests, calls };
  }
}

/** A leader's rejection of the detour reaches no client, and so shows nothing. */
function isForClient(message: StreamMessage): message is MessageOf<"answer" | "part"> {
  if (message.kind !== "answer") return message.kind === "part";
  return message.headers.some(([name]) => name.toLowerCase() === SERVED_BY_HEADER.toLowerCase());
}
