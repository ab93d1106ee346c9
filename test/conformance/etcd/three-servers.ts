import { startKonsul } from "../../bench/systems.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";

/** Real processes with etcd's port. `stop` is a graceful one. */
export async function startServers() {
  const ports = freePorts(3);
  const timeouts = ["--heartbeat-timeout=4s", "--election-timeout=4s", "--leader-lease-timeout=4s"];
  const flags = (at: number) => [`--etcd-port=${ports[at]}`, "--limit-disk-reserve-bytes=0", ...timeouts];
  const cluster = await startKonsul(3, flags);
  const stop = async (at: number): Promise<void> => {
    process.kill(cluster.pidOf(at), "SIGTERM");
    await until("the server has stopped", () => !isRunning(cluster.pidOf(at)));
    await cluster.kill(at);
  };
  return { cluster, stop, ports, endpoints: ports.map((port) => `http://127.0.0.1:${port}`) };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
