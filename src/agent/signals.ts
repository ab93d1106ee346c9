import type { Clock, Result } from "../base/index.ts";
import { applyReload, type Config } from "../config/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { Agent } from "./running-agent.ts";

/**
 * Closing the files of a node takes much less on a disk that answers. Together with the time of a graceful stop it is
 * less than service managers wait.
 */
const CLOSE_MS_MAX = 10_000;

export interface SignalOptions {
  readonly agent: Agent;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: Config;
  /** Called when the node begins to stop. */
  readonly onStopping: () => void;
}

export interface Reloading {
  /** The settings in force. Changed ones are written into this object. */
  readonly config: Config;
  readonly logger: Logger;
  /** Reads the present settings. The error says why they cannot be read. */
  readonly read: () => Result<Config, string>;
  readonly afterReload: (() => Promise<string | undefined>) | undefined;
  /** Called after a change, for parts that were built from settings. */
  readonly onReload: () => void;
  /** Tells the service manager when a reload begins and ends. */
  readonly around: (reload: () => Promise<string | undefined>) => Promise<string | undefined>;
}

/**
 * From the first moment on SIGHUP reads the settings again: a node that waits for others must not end at it. Returns the
 * function that does so at once. Its result is what was not taken over, and why.
 */
export function reloadOnSignal({
  config,
  logger,
  read,
  onReload,
  afterReload,
  around,
}: Reloading): () => Promise<string | undefined> {
  const takeOverSettings = async (): Promise<string | undefined> => {
    const next = read();
    if (!next.ok) {
      logger.warn("The settings stay as they are: they cannot be read again", { why: next.error });
      return next.error;
    }
    const { changed, waiting } = applyReload(config, next.value);
    logger.setLevel(config.logLevel);
    onReload();
    logger.info("Read the settings again", { changed: changed.length === 0 ? "none" : changed.join(", ") });
    if (waiting.length > 0)
      logger.warn("Some settings changed, and have their old value until the next start", {
        settings: waiting.join(", "),
      });
    return afterReload?.();
  };
  const reload = async (): Promise<string | undefined> => around(takeOverSettings);
  process.on("SIGHUP", () => void reload());
  return reload;
}

/**
 * Waits for the end of the process. The first SIGTERM or SIGINT stops the node gracefully, the second one at once.
 * Returns the exit code: 0 after a requested stop, 1 if the node had to give up.
 */
export async function stopOnSignals(options: SignalOptions): Promise<number> {
  const { agent, clock, logger, config, onStopping } = options;
  return new Promise((resolve) => {
    let isStopping = false;
    const finish = async (): Promise<void> => {
      const deadline = clock.now() + config.limits.shutdownTimeoutMs;
      const hanging = clock.at(deadline + CLOSE_MS_MAX, () => {
        logger.error("Stopping without closing the data folder, as its disk does not answer");
        resolve(1);
      });
      await agent.stop(deadline);
      hanging.cancel();
      logger.info("Stopped");
      resolve(0);
    };
    const stop = (signal: string): void => {
      if (isStopping) {
        logger.warn("Stopping at once", { signal });
        process.exit(1);
      }
      isStopping = true;
      onStopping();
      logger.info("Stopping", { signal });
      void finish();
    };
    process.on("SIGTERM", () => stop("SIGTERM"));
    process.on("SIGINT", () => stop("SIGINT"));
    agent.onStopRequest(() => stop("leave"));
    agent.onHalt((reason) => {
      process.stderr.write(`konsul: ${reason}\n`);
      resolve(1);
    });
  });
}
