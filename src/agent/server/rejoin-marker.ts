import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/index.ts";
import type { RaftNode } from "../../node/index.ts";
import { replaceFile } from "../../storage/index.ts";
import type { StartOptions } from "../start-options.ts";

/**
 * An empty file beside an untrusted log, while this node asks to rejoin as a new member. If the process dies before it
 * quarantines the directory, the members may have replaced it, and the next process may find the directory intact. It
 * is then told that it was removed, and must rejoin nevertheless.
 */
export class RejoinMarker {
  readonly #file: string | undefined;
  readonly #logger: StartOptions["logger"];

  constructor({ config, isDev, logger }: Pick<StartOptions, "config" | "isDev" | "logger">) {
    this.#file = isDev ? undefined : join(config.raft.dataDir, "returns");
    this.#logger = logger;
  }

  get isThere(): boolean {
    return this.#file !== undefined && existsSync(this.#file);
  }

  set(): void {
    this.#change((file) => replaceFile(file, ""));
  }

  /** Removes the marker once this node has a leader: then it has not been replaced. */
  endWithLeader(node: RaftNode): void {
    if (!this.isThere) return;
    let isOver = false;
    node.observe({
      onObservation: (observation) => {
        if (isOver || observation.kind !== "leader" || observation.leader === undefined) return;
        isOver = true;
        this.#change((file) => rmSync(file, { force: true }));
      },
    });
  }

  #change(work: (file: string) => void): void {
    try {
      if (this.#file !== undefined) work(this.#file);
    } catch (cause) {
      this.#logger.warn("Cannot record in the data directory whether this node is rejoining", {
        reason: messageOf(cause),
      });
    }
  }
}
