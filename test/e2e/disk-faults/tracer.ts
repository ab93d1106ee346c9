import { readdirSync } from "node:fs";
import type { AgentProcess } from "../agent-process.ts";

/**
 * Changes the kernel's answers to a node's fsync calls by strace's `inject`, until the returned function is called.
 * Strace counts the calls of each thread. `present`: threads that start later are left alone, so that a node that starts
 * anew does not meet the fault again.
 */
export async function injectIntoSyncs(
  { child: { pid } }: AgentProcess,
  how: string,
  threads: "all" | "present" = "all",
): Promise<() => Promise<void>> {
  const calls = "fsync,fdatasync";
  const traced = threads === "all" ? ["-f", "-p", `${pid}`] : ["-p", readdirSync(`/proc/${pid}/task`).join(",")];
  const child = Bun.spawn(
    ["strace", "-e", `trace=${calls}`, "-e", `inject=${calls}:${how}`, "-o", "/dev/null", ...traced],
    { stdio: ["ignore", "ignore", "pipe"] },
  );
  const reader = child.stderr.getReader();
  const decoder = new TextDecoder();
  let said = "";
  while (!said.includes("attached")) {
    const { value, done } = await reader.read();
    if (done) throw new Error(`strace ended: ${said}`);
    said += decoder.decode(value, { stream: true });
  }
  return async () => {
    child.kill("SIGINT");
    await child.exited;
  };
}
