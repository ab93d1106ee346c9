import type { Config } from "../../config/index.ts";

/** systemd answers at once, or it is itself about to end. */
const ANSWER_MS_MAX = 500;

/** Whether a machine leaves the cluster when its agent stops. Otherwise the others wait for it for a while. */
export async function leavesCluster({ leave }: Config["machine"]): Promise<boolean> {
  return leave === "auto" ? isShuttingDown() : leave === "yes";
}

/** Whether the whole machine stops, and not the agent alone. Without systemd nobody knows. */
async function isShuttingDown(): Promise<boolean> {
  if (Bun.which("systemctl") === null) return false;
  const asked = Bun.spawn(["systemctl", "is-system-running"], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "ignore",
    timeout: ANSWER_MS_MAX,
  });
  return (await new Response(asked.stdout).text()).trim() === "stopping";
}
