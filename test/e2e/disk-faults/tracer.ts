import { readdirSync, readFileSync } from "node:fs";
import { until } from "../../until.ts";
import { tracked, type AgentProcess } from "../agent-process.ts";

const STOPPED = /--- stopped by SIGSTOP ---$/;
const IN_SYNC = /\] f(?:data)?sync\(\d+(?: <unfinished \.\.\.>)?$/;

/**
 * Changes the results of a node's fsync calls by strace's `inject`, until the returned function is called. Strace
 * counts the calls of each thread. `present`: threads that start later are left alone, so that a node that restarts
 * does not meet the fault again.
 */
export async function injectIntoSyncs(
  { child: node }: Pick<AgentProcess, "child">,
  how: string,
  threads: "all" | "present" = "all",
): Promise<() => Promise<void>> {
  const calls = "fsync,fdatasync";
  const traced = threads === "all" ? ["-f", "-p", `${node.pid}`] : ["-p", threadsOf(node.pid).join(",")];
  const strace = tracked(
    Bun.spawn(["strace", "-e", `trace=${calls}`, "-e", `inject=${calls}:${how}`, "-e", "signal=STOP", ...traced], {
      stdio: ["ignore", "ignore", "pipe"],
    }),
  );
  const output = await untilAttached(strace);
  const lastEventOf = (thread: string): string =>
    output()
      .split("\n")
      .findLast((line) => line.includes(` ${thread}] `)) ?? "";
  // A thread in a delayed sync need not be awaited: once any thread has stopped, it stops before it receives a signal.
  const isSafeToDetach = (events: readonly string[]): boolean =>
    events.length === 0 ||
    (events.some((event) => STOPPED.test(event)) &&
      events.every((event) => STOPPED.test(event) || IN_SYNC.test(event)));
  return async () => {
    // When strace detaches, it discards a signal that a thread is about to receive. The runtime suspends threads with
    // signals, and deadlocks if one is lost. Threads that are stopped receive none.
    node.kill("SIGSTOP");
    await until("the traced threads are stopped", () => tracedThreadsOf(node.pid).map(lastEventOf), {
      is: isSafeToDetach,
    });
    strace.kill("SIGINT");
    await strace.exited;
    node.kill("SIGCONT");
  };
}

/** Returns a function that reads what strace has printed so far. */
export async function untilAttached(strace: Bun.Subprocess<"ignore", "ignore", "pipe">): Promise<() => string> {
  let output = "";
  void (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of strace.stderr) output += decoder.decode(chunk, { stream: true });
  })();
  await until("strace is attached", () => {
    if (strace.exitCode !== null) throw new Error(`strace ended: ${output}`);
    return output.includes("attached");
  });
  return () => output;
}

/** None, if the process has ended. */
function threadsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

function tracedThreadsOf(pid: number): readonly string[] {
  return threadsOf(pid).filter((thread) => {
    try {
      return /^TracerPid:\s+[1-9]/m.test(readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8"));
    } catch {
      return false;
    }
  });
}
