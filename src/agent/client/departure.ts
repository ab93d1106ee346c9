import { format, pause, type Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { departureFormat } from "../protocol/messages.ts";
import type { Link } from "./link.ts";
import type { ServerConnection } from "./server-connection.ts";

/** How long one server gets to confirm, before the next is tried. */
const SERVER_MS_MAX = 2_000;
const RETRY_MS = 50;
/** systemd responds at once, but a host that shuts down is busy. */
const SYSTEMD_MS_MAX = 2_000;
const SYSTEMD_ATTEMPTS = 5;

export interface Departure {
  /** The agent restarts within this time; 0: the machine leaves the cluster. */
  readonly awayMs: number;
  /** When to give up. A connected server is always tried once. */
  readonly end: number;
}

/** Announces that this agent stops, to one server after the other. Returns whether the cluster has confirmed it. */
export async function depart(clock: Clock, link: Link, { awayMs, end }: Departure): Promise<boolean> {
  link.beginDeparture();
  let tried = { server: link.connection, since: clock.now() };
  for (;;) {
    const server = link.connection;
    if (server !== tried.server) tried = { server, since: clock.now() };
    if (server !== undefined && (await announce(server, awayMs))) return true;
    // Waiting for servers that are all down would only delay a restart.
    if (clock.now() >= end || (awayMs > 0 && link.failures > link.addressCount)) return false;
    if (server !== undefined && clock.now() - tried.since >= SERVER_MS_MAX)
      link.leave(server, "it does not confirm the departure");
    await pause(clock, RETRY_MS);
  }
}

async function announce(server: ServerConnection, awayMs: number): Promise<boolean> {
  const outcome = await server.call("depart", format.encode(departureFormat, { awayMs }), SERVER_MS_MAX);
  return outcome.kind === "answer" && outcome.body[0] === 1;
}

/** Whether the machine leaves the cluster when its agent stops. Otherwise the servers wait for its restart. */
export async function leavesCluster({ leave }: Config["machine"], logger: Logger): Promise<boolean> {
  return leave === "auto" ? isShuttingDown(logger) : leave === "yes";
}

/** Whether the host is shutting down, not only the agent. Only systemd can tell. */
async function isShuttingDown(logger: Logger): Promise<boolean> {
  if (Bun.which("systemctl") === null) return false;
  const [output, errors] = await querySystemState(SYSTEMD_ATTEMPTS);
  // Its exit code is 0 only for "running". "offline" means that systemd is not the init system.
  const state = output.trim();
  if (state === "" || state === "unknown")
    logger.warn("Cannot tell whether the host is shutting down, so this machine stays in the cluster", {
      reason: errors.trim() || "systemctl is-system-running did not respond",
      hint: "install D-Bus and order the unit After=dbus.service, or set machine.leave",
    });
  return state === "stopping";
}

async function querySystemState(attempts: number): Promise<readonly [output: string, errors: string]> {
  const query = Bun.spawn(["systemctl", "is-system-running"], {
    // The default is the environment at the start, with the variables that the agent has removed since.
    env: process.env,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    timeout: SYSTEMD_MS_MAX,
    killSignal: "SIGKILL",
  });
  const [output, errors] = await Promise.all([query.stdout.text(), query.stderr.text(), query.exited]);
  // After the agent, systemd signals the other processes of the unit, which may include this one already.
  if (query.signalCode !== "SIGTERM" || attempts === 1) return [output, errors];
  await Bun.sleep(RETRY_MS);
  return querySystemState(attempts - 1);
}
