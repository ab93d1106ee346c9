import { EMPTY_BYTES, fromUtf8, inTime, whenDue, type Clock, type Timer } from "../../../base/index.ts";
import type { AclNotice } from "../../../fsm/index.ts";
import type { Replica } from "../../../replica/index.ts";
import type { StreamMessage } from "../../protocol/messages.ts";
import type { Session } from "./session.ts";
import { aclStateFor, identify } from "./token-rows.ts";

/** A change is sent at once, unless a broadcast was less long ago than this. */
const GATHER_MS = 50;
/** Less than an agent waits for the response. */
const CONFIRM_MS_MAX = 1500;
/** Twice what an agent caches. It does not say which tokens it evicts, so beyond this it must outdate all. */
export const TRACKED_MAX = 2_000;

type Agent = Pick<Session, "send">;

export interface AclFeedOptions {
  readonly clock: Clock;
  readonly replica: Pick<Replica, "fsm" | "prepareRead">;
  readonly broadcast: (message: StreamMessage) => void;
}

interface Holders {
  readonly secretHash: string;
  readonly agents: Set<Agent>;
}

/**
 * Gives client agents the permissions of tokens, and tells them when these are outdated. A change of one token goes only
 * to the agents that have fetched it, so a new token goes to none. An agent outdates its whole cache when it connects.
 */
export class AclFeed {
  readonly #options: AclFeedOptions;
  /** By accessor: the agents that take their copy of the token for current. */
  readonly #holders = new Map<string, Holders>();
  /** The same accessors by agent. */
  readonly #held = new Map<Agent, Set<string>>();
  /** The accessors of held tokens that have changed; `all`: any token may have. */
  #changed: Set<string> | "all" = new Set();
  #timer: Timer | undefined;
  #broadcastAt = -Infinity;
  readonly #stopListening: () => void;

  constructor(options: AclFeedOptions) {
    this.#options = options;
    this.#stopListening = options.replica.fsm.acl.onChange((notice) => this.#onChange(notice));
  }

  /** Call this before an agent's first `fetch`. */
  add(agent: Agent): void {
    this.#held.set(agent, new Set());
  }

  remove(agent: Agent): void {
    this.#release(agent);
    this.#held.delete(agent);
  }

  /** The response to the call `rights`; empty: this server lacks the token, and cannot confirm that. */
  async fetch(agent: Agent, secretHash: Uint8Array): Promise<Uint8Array> {
    const { replica } = this.#options;
    const { acl } = replica.fsm;
    // The token may have just been created. A server that cannot confirm its state must not report it as unknown.
    if (identify(acl, secretHash) === undefined && !(await this.#isConfirmed())) return EMPTY_BYTES;
    const identity = identify(acl, secretHash);
    if (identity !== undefined) this.#track(agent, identity.accessor, fromUtf8(secretHash));
    return aclStateFor(acl, secretHash);
  }

  /** Sends the gathered changes now. */
  flush(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    const changed = this.#changed;
    this.#changed = new Set();
    if (changed === "all") this.#outdateAll();
    else this.#outdate(changed);
  }

  stop(): void {
    this.#stopListening();
    this.#timer?.cancel();
  }

  /** The agent must hear that a token is missing here even if the leader is slow, or it keeps its copy. */
  async #isConfirmed(): Promise<boolean> {
    const { clock, replica } = this.#options;
    const read = Promise.resolve(replica.prepareRead({ isConsistent: true })).then((failure) => failure === undefined);
    // While a snapshot is installed, every token is missing.
    return replica.fsm.stateIndex === 0 ? read : inTime(clock, clock.now() + CONFIRM_MS_MAX, read, false);
  }

  #onChange(notice: AclNotice): void {
    if (notice !== "all" && "bindingRule" in notice) return;
    if (notice === "all" || !("token" in notice)) this.#changed = "all";
    else if (!this.#holders.has(notice.token)) return;
    else if (this.#changed !== "all") this.#changed.add(notice.token);
    this.#timer ??= whenDue(this.#options.clock, this.#broadcastAt + GATHER_MS, () => this.flush());
  }

  #track(agent: Agent, accessor: string, secretHash: string): void {
    const held = this.#held.get(agent);
    // Its connection has closed meanwhile.
    if (held === undefined) return;
    if (held.size >= TRACKED_MAX) {
      this.#release(agent);
      agent.send({ kind: "rights" });
    }
    // The accessor of a deleted token is in use again, and the holders of that one have not heard of it.
    if ((this.#holders.get(accessor)?.secretHash ?? secretHash) !== secretHash) this.flush();
    const holders = this.#holders.get(accessor) ?? { secretHash, agents: new Set<Agent>() };
    this.#holders.set(accessor, holders);
    holders.agents.add(agent);
    held.add(accessor);
  }

  #release(agent: Agent): void {
    const held = this.#held.get(agent);
    for (const accessor of held ?? []) {
      const agents = this.#holders.get(accessor)?.agents;
      agents?.delete(agent);
      if (agents?.size === 0) this.#holders.delete(accessor);
    }
    held?.clear();
  }

  #outdateAll(): void {
    this.#broadcastAt = this.#options.clock.now();
    this.#holders.clear();
    for (const held of this.#held.values()) held.clear();
    this.#options.broadcast({ kind: "rights" });
  }

  #outdate(accessors: ReadonlySet<string>): void {
    const hashesOf = new Map<Agent, string[]>();
    for (const accessor of accessors) {
      const { secretHash = "", agents = [] } = this.#holders.get(accessor) ?? {};
      this.#holders.delete(accessor);
      for (const agent of agents) {
        this.#held.get(agent)?.delete(accessor);
        const hashes = hashesOf.get(agent) ?? [];
        hashesOf.set(agent, hashes);
        hashes.push(secretHash);
      }
    }
    for (const [agent, secretHashes] of hashesOf) agent.send({ kind: "rights", secretHashes });
  }
}
