let isRunning = false;

/**
 * Profiles this process. The result is a `.cpuprofile`, which the tools of browsers can open. Undefined: another
 * profile is being taken, and a process has only one profiler.
 */
export async function profileCpu(durationMs: number): Promise<unknown> {
  if (isRunning) return undefined;
  isRunning = true;
  const { Session } = await import("node:inspector");
  const session = new Session();
  session.connect();
  const post = async (method: string): Promise<unknown> =>
    new Promise((resolve, reject) => {
      session.post(method, (failure: unknown, result: unknown) => {
        if (failure === null || failure === undefined) resolve(result);
        else reject(new Error(`The profiler rejected ${method}`, { cause: failure }));
      });
    });
  try {
    await post("Profiler.enable");
    await post("Profiler.start");
    await new Promise((resolve) => void setTimeout(resolve, durationMs));
    const stopped = await post("Profiler.stop");
    return typeof stopped === "object" && stopped !== null && "profile" in stopped ? stopped.profile : undefined;
  } finally {
    session.disconnect();
    isRunning = false;
  }
}
