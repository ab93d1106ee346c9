import { join } from "node:path";
import { MirroredFile, pathExists } from "../../../disk/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { StartOptions } from "../../start-options.ts";

/**
 * An empty file beside an untrusted log, while this node asks to rejoin as a new member. If the process dies before it
 * quarantines the directory, the members may have replaced it, and the next process may find the directory intact. It
 * is then told that it was removed, and must rejoin nevertheless.
 */
export class RejoinMarker {
  readonly #file: MirroredFile;
  isThere: boolean;

  constructor({ config, isDev, logger }: Pick<StartOptions, "config" | "isDev" | "logger">) {
    const path = isDev ? undefined : join(config.raft.dataDir, "returns");
    const warn = (reason: string): void =>
      logger.warn("Cannot record in the data directory whether this node is rejoining", { reason });
    this.#file = new MirroredFile(path, { warn, isDurable: true });
    this.isThere = path !== undefined && pathExists(path);
  }

  async set(): Promise<void> {
    this.isThere = true;
    this.#file.set("");
    await this.settle();
  }

  /** Removes the marker once this node has a leader: then it has not been replaced. */
  endWithLeader(node: RaftNode): void {
    if (!this.isThere) return;
    node.observe({
      onObservation: (observation) => {
        if (!this.isThere || observation.kind !== "leader" || observation.leader === undefined) return;
        this.isThere = false;
        this.#file.set(undefined);
      },
    });
  }

  async settle(): Promise<void> {
    await this.#file.settle();
  }
}
