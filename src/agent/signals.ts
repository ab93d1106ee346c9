import type { Clock, Result } from "../base/index.ts";
import { applyReload, reloadProblem, type Config } from "../config/index.ts";
import { readInBackground, SerialTask } from "../disk/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { Agent } from "./running-agent.ts";
import type { StartOptions } from "./start-options.ts";

/**
 * Closing a node's files takes much less on a working disk. With the timeout of a graceful stop, it stays below the
 * timeout of service managers.
 */
const CLOSE_MS_MAX = 10_000;

export interface SignalOptions {
  readonly agent: Agent;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: Config;
  /** Called when the node begins to stop. */
  readonly onStopping: () => void;
  /** Writes a line to standard error. */
  readonly tell: (line: string) => void;
}

export interface ReloadOptions {
  /** The active configuration. A reload modifies this object. */
  readonly config: Config;
  readonly logger: Logger;
  /** Reads the current configuration. The error says why that failed. */
  readonly read: () => Promise<Result<Config, string>>;
  readonly afterReload: (() => Promise<string | undefined>) | undefined;
  readonly hasRejections: (() => boolean) | undefined;
  /** Whether the agent is a server whose stored state has bootstrapped ACLs. */
  readonly isSecured: () => boolean;
  /** Called after a reload, for parts that were built from the configuration. */
  readonly onReload: () => Promise<void> | undefined;
  /** Tells the service manager when a reload begins and ends. */
  readonly around: (reload: () => Promise<string | undefined>) => Promise<string | undefined>;
}

/**
 * Reloads the configuration on SIGHUP, and only logs SIGUSR1 and SIGUSR2. It is installed first, so that these signals
 * cannot kill a node that waits for its peers.
 */
export function reloadOnSignal({
  config,
  logger,
  read,
  onReload,
  afterReload,
  hasRejections,
  isSecured,
  around,
}: ReloadOptions): Pick<StartOptions, "reloadSettings" | "isReloadRejected"> {
  /** Undefined: there has been no reload. */
  let isRejected: boolean | undefined;
  // `push.sh` reads the outcome from the journal, so it is logged at every level, and keeps its wording.
  const report = (log: () => void): void => {
    logger.setLevel("info");
    log();
    logger.setLevel(config.logLevel);
  };
  const applySettings = async (): Promise<string | undefined> => {
    const next = await read();
    const why = next.ok ? await readInBackground(() => reloadProblem(config, next.value, isSecured())) : next.error;
    isRejected = why !== undefined;
    if (!next.ok || why !== undefined) {
      report(() => logger.warn("Cannot reload the configuration: it is unchanged", { why }));
      return why;
    }
    const { changed, waiting } = applyReload(config, next.value);
    logger.setLevel(config.logLevel);
    await onReload();
    report(() => {
      logger.info("Configuration reloaded", { changed: changed.length === 0 ? "none" : changed.join(", ") });
      if (waiting.length > 0) logger.warn("Some changed settings need a restart", { settings: waiting.join(", ") });
    });
    return undefined;
  };
  const reloads = new SerialTask(applySettings);
  const reload = async (): Promise<string | undefined> => around(async () => (await reloads.run()) ?? afterReload?.());
  process.on("SIGHUP", () => void reload());
  // Consul's runbooks and logrotate send these. Child processes would inherit SIG_IGN, but not a handler.
  for (const signal of ["SIGUSR1", "SIGUSR2"] as const)
    process.on(signal, () => logger.info("The signal has no effect. The metrics are at /metrics", { signal }));
  return {
    reloadSettings: reload,
    isReloadRejected: () => isRejected !== undefined && (isRejected || hasRejections?.() === true),
  };
}

/**
 * Waits for the end of the process. The first SIGTERM or SIGINT stops the node gracefully, the second one at once.
 * Returns the exit code: 0 after a requested stop, 1 if the node had to give up, 2 if its configuration is at fault.
 */
export async function stopOnSignals(options: SignalOptions): Promise<number> {
  const { agent, clock, logger, config, onStopping } = options;
  return new Promise((resolve) => {
    let isStopping = false;
    const finish = async (): Promise<void> => {
      const deadline = clock.now() + config.limits.shutdownTimeoutMs;
      const hanging = clock.at(deadline + CLOSE_MS_MAX, () => {
        logger.error("Stopping without closing the data directory: its disk does not respond");
        resolve(1);
      });
      await agent.stop(deadline);
      hanging.cancel();
      logger.info("Stopped");
      resolve(0);
    };
    const stop = (signal: string): void => {
      if (isStopping) return;
      isStopping = true;
      onStopping();
      logger.info("Stopping", { signal });
      void finish();
    };
    // A leave is not the first signal: a service manager sends its own as soon as `consul leave` has returned.
    let isSignalled = false;
    const onSignal = (signal: string): void => {
      if (isSignalled) {
        logger.warn("Stopping at once", { signal });
        return resolve(1);
      }
      isSignalled = true;
      stop(signal);
    };
    process.on("SIGTERM", () => onSignal("SIGTERM"));
    process.on("SIGINT", () => onSignal("SIGINT"));
    agent.onStopRequest(() => stop("leave"));
    const giveUp = (code: number, reason: string): void => {
      options.tell(`konsul: ${reason}`);
      resolve(code);
    };
    agent.onHalt((reason) => giveUp(1, reason));
    agent.onMisconfigured?.((reason) => giveUp(2, reason));
  });
}
