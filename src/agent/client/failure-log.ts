import type { Clock } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";

const REPEAT_MS = 300_000;

/** Logs why servers cannot be reached: each cause once for each address, and again every few minutes. */
export class FailureLog {
  readonly #options: { readonly clock: Clock; readonly logger: Pick<Logger, "warn"> };
  readonly #logged = new Set<string>();
  #clearAt = -Infinity;

  constructor(options: { readonly clock: Clock; readonly logger: Pick<Logger, "warn"> }) {
    this.#options = options;
  }

  /** `failures`: the failed attempts in a row before this one. */
  note(address: string, why: string, failures: number): void {
    if (failures === 1) this.#clearAt = -Infinity;
    // One failure says little, since there is a next server.
    if (failures > 0) this.warn("Cannot connect to any server", address, why);
  }

  warn(message: string, address: string, why: string): void {
    const { clock, logger } = this.#options;
    if (clock.now() >= this.#clearAt) {
      this.#logged.clear();
      this.#clearAt = clock.now() + REPEAT_MS;
    }
    // A cause that names a time is still the same cause.
    const key = `${address} ${why.replaceAll(/\d+/g, "")}`;
    if (this.#logged.has(key)) return;
    this.#logged.add(key);
    logger.warn(message, { address, why });
  }
}
