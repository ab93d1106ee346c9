import { WAITING_FOR_CLUSTER } from "../api/http/index.ts";
import { VERSION, type Clock, type Result } from "../base/index.ts";
import { misspeltSettingVariables, redact, type Config } from "../config/index.ts";
import { standardError } from "../disk/index.ts";
import { createLogger, RecentLines, type Logger } from "../telemetry/index.ts";
import { memberDirectoryProblem, recordPeerPort } from "./member-directory.ts";
import type { Agent } from "./running-agent.ts";
import { connectServiceManager } from "./service-manager.ts";
import { reloadOnSignal, stopOnSignals } from "./signals.ts";
import { startAgent } from "./start-agent.ts";
import type { StartOptions } from "./start-options.ts";
import { createSystemClock } from "./system-clock.ts";

export interface AgentOptions {
  /** In memory: nothing is written to disk. */
  readonly isDev: boolean;
  /** Reads the current configuration. The error says why that failed. */
  readonly readSettings: () => Promise<Result<Config, string>>;
  /** Resolves when the work that follows a reload is done. Returns why it failed. */
  readonly afterReload?: () => Promise<string | undefined>;
  /** Whether a part that `afterReload` waits for is rejected now. A retry may still apply it. */
  readonly hasRejections?: () => boolean;
  /** See `StartOptions`. */
  readonly consulServices?: StartOptions["consulServices"];
  readonly isConsulAgent?: StartOptions["isConsulAgent"];
  readonly findings: StartOptions["findings"];
  /** Also receives each line of the log. */
  readonly copyLog?: (line: string) => void;
  /** The last work on files before the process exits. */
  readonly beforeExit?: () => Promise<unknown>;
}

/** How long the exit waits for the last lines of the log. */
const FLUSH_MS_MAX = 5000;

/** Where clients on this machine and others reach the API. */
function apiUrls({ hosts, tls }: Config, port: number): readonly string[] {
  const scheme = tls.isEnabled ? "https" : "http";
  return hosts.map((host) => `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`);
}

/** Runs a node until it is stopped. Returns the exit code of the process. */
export async function runAgent(config: Config, options: AgentOptions): Promise<number> {
  try {
    return await runUntilStopped(config, options);
  } finally {
    await flush(options);
  }
}

async function flush({ beforeExit }: AgentOptions): Promise<void> {
  await Promise.race([Promise.all([beforeExit?.(), standardError.settle()]), Bun.sleep(FLUSH_MS_MAX)]);
}

async function runUntilStopped(config: Config, options: AgentOptions): Promise<number> {
  const clock: Clock = createSystemClock();
  const recent = new RecentLines();
  const tell = (line: string): void => {
    standardError.writeLine(line);
    options.copyLog?.(line);
  };
  const logger: Logger = createLogger({
    level: config.logLevel,
    format: config.logFormat,
    now: () => clock.wall(),
    write: (line) => {
      recent.add(line);
      tell(line);
    },
  });
  standardError.onDropped = (count) => logger.warn("Log lines were dropped: standard error was too slow", { count });
  logger.debug("Settings", { settings: JSON.stringify(redact(config)) });
  logger.info("Konsul starts", { version: VERSION, pid: process.pid });
  for (const { source, message } of misspeltSettingVariables(process.env)) logger.warn(`${source} ${message}`);
  if (options.isDev) logger.info("Development mode: all data is in memory, and is lost when the agent stops");
  let agent: Agent | undefined;
  const notReady = (): string | undefined => (agent === undefined ? WAITING_FOR_CLUSTER.reason : agent.notReady());
  const manager = connectServiceManager({ clock, logger, notReady });
  const reloads = reloadOnSignal({
    config,
    logger,
    read: options.readSettings,
    afterReload: options.afterReload,
    hasRejections: options.hasRejections,
    isSecured: () => !options.isDev && agent?.replica?.fsm.acl.bootstrapIndex !== undefined,
    onReload: () => agent?.reload(),
    around: async (reload) => (manager === undefined ? reload() : manager.reloading(reload)),
  });
  // A signal may end the process at once here: before the node has started, it has acknowledged no write.
  const endNow = (): void => void flush(options).finally(() => process.exit(0));
  process.on("SIGTERM", endNow).on("SIGINT", endNow);
  const problem =
    config.isClient && !options.isDev ? await memberDirectoryProblem({ config, clock, logger }) : undefined;
  if (problem !== undefined) {
    tell(`konsul: ${problem}`);
    return 2;
  }
  const started = await startAgent({
    config,
    clock,
    logger,
    isDev: options.isDev,
    recentLines: () => recent.all(),
    ...reloads,
    isConsulAgent: options.isConsulAgent,
    findings: options.findings,
    consulServices: options.consulServices,
  });
  if (!started.ok) {
    tell(`konsul: ${started.error}`);
    return 1;
  }
  process.off("SIGTERM", endNow).off("SIGINT", endNow);
  agent = started.value;
  if (!config.isClient && !options.isDev) void recordPeerPort(config);
  const urls = apiUrls(config, agent.port);
  logger.info("Listening", { http: urls.join(" "), page: config.hasUi ? `${urls[0]}/ui/` : undefined });
  return stopOnSignals({ agent, clock, logger, config, tell, onStopping: () => manager?.stopping() });
}
