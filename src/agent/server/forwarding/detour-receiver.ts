import type { NodeApp } from "../../../api/http/index.ts";
import {
  EMPTY_BYTES,
  parseMemberKey,
  SERVED_BY_HEADER,
  TurnQueue,
  type Clock,
  type PortBudget,
} from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import type { Replica } from "../../../replica/index.ts";
import { Calls, type AgentEvents, type Connection } from "../../../transport/index.ts";
import { aclModeOf, followerOriginOf, MISDIRECTED, OTHER_ACL_MODE } from "../../protocol/follower-origin.ts";
import { readMessage, sendMessage } from "../../protocol/messages.ts";
import { READ_TURN, RequestLimits } from "../client-agents/request-limits.ts";
import { RequestReceiver } from "../client-agents/request-receiver.ts";

/** A DNS response behind so many bytes would come too late. */
const DNS_QUEUE_BYTES_MAX = 1024 * 1024;

export interface DetourReceiverOptions {
  readonly clock: Clock;
  readonly replica: Replica;
  readonly config: Pick<Config, "acl">;
  readonly budget: PortBudget;
}

/** Serves the requests and DNS queries of servers that are behind, within the limits of a client agent. */
export class DetourReceiver implements AgentEvents {
  /** A reload replaces it. */
  fetch: NodeApp["fetchForwarded"] | undefined;
  resolve: ((query: Uint8Array) => Promise<Uint8Array>) | undefined;
  readonly #options: DetourReceiverOptions;
  readonly #receivers = new Map<Connection, RequestReceiver>();
  readonly #reads: TurnQueue;
  readonly #calls: Calls;
  #isStopping = false;

  constructor(options: DetourReceiverOptions) {
    this.#options = options;
    this.#reads = new TurnQueue(options.clock, READ_TURN);
    this.#calls = new Calls(options.clock);
    this.#calls.serve(({ method, body }, answer) => {
      if (method !== "dns" || this.resolve === undefined) return answer(EMPTY_BYTES);
      this.resolve(body).then(answer, () => answer(EMPTY_BYTES));
    });
  }

  stop(): void {
    this.#isStopping = true;
  }

  onReady(connection: Connection): void {
    const { clock, replica, budget } = this.#options;
    const receiver = new RequestReceiver({
      clock,
      limits: new RequestLimits(budget, connection, this.#reads),
      send: (message) => sendMessage(connection, message),
      fetch: async (request) => this.#handle(request),
      // A server has no cache of the catalog.
      registryIndex: () => 0,
      stateIndex: () => replica.fsm.stateIndex,
    });
    this.#receivers.set(connection, receiver);
  }

  onFrame(...[connection, frame]: Parameters<AgentEvents["onFrame"]>): void {
    if (frame.kind === "agent") this.#receivers.get(connection)?.onMessage(readMessage(frame.body));
    else if (connection.queuedBytes <= DNS_QUEUE_BYTES_MAX) this.#calls.onFrame(connection, frame);
  }

  onClosed(connection: Connection): void {
    this.#receivers.get(connection)?.endAll();
    this.#receivers.delete(connection);
  }

  async #handle(request: Request): Promise<Response> {
    const { config, replica } = this.#options;
    if (this.fetch === undefined || this.#isUnfit()) return new Response(null, { status: MISDIRECTED });
    const { aclMode, shownIndex, ...origin } = followerOriginOf(request);
    if (aclMode !== aclModeOf(config.acl)) return new Response(null, { status: OTHER_ACL_MODE });
    // A new leader may not have applied yet what the follower has shown. The follower retries.
    if (replica.fsm.stateIndex < shownIndex) return new Response(null, { status: MISDIRECTED });
    const response = await this.fetch(request, { kind: "follower", ...origin });
    // A blocking query that this server has ended waits on at the next leader.
    if (request.method === "GET" && response.status >= 500 && this.#isUnfit())
      return new Response(null, { status: MISDIRECTED });
    response.headers.set(SERVED_BY_HEADER, parseMemberKey(replica.status().self).id);
    return response;
  }

  #isUnfit(): boolean {
    const { replica } = this.#options;
    return this.#isStopping || replica.isBehind() || replica.refusal() !== undefined;
  }
}
