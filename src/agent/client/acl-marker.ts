import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/index.ts";
import type { StartOptions } from "../start-options.ts";

const FILE = "has-access-control";

/**
 * An empty file that records that the cluster has ACLs. Without it, an agent that starts while no server is reachable
 * would let anyone change its services.
 */
export class AclMarker {
  readonly #file: string | undefined;
  readonly #logger: StartOptions["logger"];
  exists: boolean;

  constructor({ config, isDev, logger }: Pick<StartOptions, "config" | "isDev" | "logger">) {
    this.#file = isDev ? undefined : join(config.dataDir, FILE);
    this.#logger = logger;
    this.exists = this.#file !== undefined && existsSync(this.#file);
  }

  set(hasAcls: boolean): void {
    if (this.#file === undefined || hasAcls === this.exists) return;
    try {
      if (hasAcls) writeFileSync(this.#file, "");
      else rmSync(this.#file, { force: true });
      this.exists = hasAcls;
    } catch (cause) {
      const why = messageOf(cause);
      this.#logger.warn("Cannot record whether the cluster has ACLs", { file: FILE, why });
    }
  }
}
