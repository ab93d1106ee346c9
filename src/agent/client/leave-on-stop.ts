import type { Config } from "../../config/index.ts";

/** systemd responds at once, unless it is about to exit. */
const RESPONSE_MS_MAX = 500;

/** Whether the machine leaves the cluster when its agent stops. Otherwise the servers wait for its restart. */
export async function leavesCluster({ leave }: Config["machine"]): Promise<boolean> {
  return leave === "auto" ? isShuttingDown() : leave === "yes";
}

/** Whether the host is shutting down, not only the agent. Only systemd can tell. */
async function isShuttingDown(): Promise<boolean> {
  if (Bun.which("systemctl") === null) return false;
  const asked = Bun.spawn(["systemctl", "is-system-running"], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "ignore",
    timeout: RESPONSE_MS_MAX,
  });
  return (await new Response(asked.stdout).text()).trim() === "stopping";
}
