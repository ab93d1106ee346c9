import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/index.ts";
import type { StartOptions } from "../start-options.ts";

const FILE = "has-access-control";

/**
 * An empty file that says that the cluster has access control. A machine that starts while no server can be reached would
 * otherwise let everybody change its services.
 */
export class AclMarker {
  readonly #file: string | undefined;
  readonly #logger: StartOptions["logger"];
  isThere: boolean;

  constructor({ config, isDev, logger }: Pick<StartOptions, "config" | "isDev" | "logger">) {
    this.#file = isDev ? undefined : join(config.dataDir, FILE);
    this.#logger = logger;
    this.isThere = this.#file !== undefined && existsSync(this.#file);
  }

  set(isClosed: boolean): void {
    if (this.#file === undefined || isClosed === this.isThere) return;
    try {
      if (isClosed) writeFileSync(this.#file, "");
      else rmSync(this.#file, { force: true });
      this.isThere = isClosed;
    } catch (cause) {
      const why = messageOf(cause);
      this.#logger.warn("This machine cannot remember whether the cluster has access control", { file: FILE, why });
    }
  }
}
