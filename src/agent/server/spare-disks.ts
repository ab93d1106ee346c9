// Asks the voters for their spare disk space, before a restore writes more to the log. The announcements of a full disk
// come too late for that: by then the restore has used the space that other writes need.
import { EMPTY_BYTES, format, inTime, type Clock, type MemberKey } from "../../base/index.ts";
import { tryDecode } from "../../cluster/index.ts";
import type { RaftNode } from "../../node/index.ts";
import type { Peers } from "./peers.ts";

const METHOD = "spare-disk";
const TIMEOUT_MS = 5000;
/** Stands for a disk that nobody can measure. Only its announcement of a full disk stops a restore then. */
export const AMPLE_BYTES = Number.MAX_SAFE_INTEGER;

const spareFormat = format.versioned(1, "the spare disk space", format.u53);

export interface SpareDisksOptions {
  readonly clock: Clock;
  readonly node: Pick<RaftNode, "status">;
  readonly peers: Pick<Peers, "serve" | "transport"> | undefined;
  /** The bytes that this server's log can take before it reaches the reserve. */
  readonly ownSpareBytes: () => Promise<number>;
}

export class SpareDisks {
  readonly #options: SpareDisksOptions;

  constructor(options: SpareDisksOptions) {
    this.#options = options;
    options.peers?.serve(METHOD, (_, answer) => {
      void options.ownSpareBytes().then((bytes) => answer(format.encode(spareFormat, bytes)));
    });
  }

  /**
   * The names of the voters that lack this space, if no majority has it. Otherwise none. A voter that does not respond
   * has no space, but is never the only reason.
   */
  async votersWithout(bytes: number): Promise<readonly string[]> {
    const { voters, members } = this.#options.node.status().core.membership;
    const short: string[] = [];
    const majority = Promise.withResolvers<readonly string[]>();
    let ampleCount = 0;
    const asked = voters.map(async (key) => {
      const spareBytes = await this.#spareBytesOf(key);
      if (spareBytes === undefined) return;
      if (spareBytes < bytes) short.push(members.get(key)?.name ?? key);
      else ampleCount += 1;
      if (ampleCount > voters.length / 2) majority.resolve([]);
    });
    return Promise.race([majority.promise, Promise.all(asked).then(() => short.toSorted())]);
  }

  /** Asks a server for its spare space. Returns undefined if it does not respond. */
  async #spareBytesOf(key: MemberKey): Promise<number | undefined> {
    const { clock, node, peers, ownSpareBytes } = this.#options;
    if (peers === undefined || key === node.status().self)
      return inTime(clock, clock.now() + TIMEOUT_MS, ownSpareBytes(), undefined);
    return new Promise((resolve) => {
      peers.transport.call(key, { method: METHOD, body: EMPTY_BYTES, timeoutMs: TIMEOUT_MS }, (outcome) => {
        // A release that lacks the method sends an empty response.
        resolve(outcome.kind === "answer" ? (tryDecode(spareFormat, outcome.body) ?? AMPLE_BYTES) : undefined);
      });
    });
  }
}
