import { readdirSync, readFileSync } from "node:fs";

/** Clock ticks a second: the value of `getconf CLK_TCK` on all common Linux systems. */
const TICKS = 100;

/** Seconds of CPU time of the process, in user and kernel mode. */
export function cpuOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) / TICKS;
}

/** The same, exact to nanoseconds, of the threads that are still running. */
export function threadsCpuOf(pid: number): number {
  const threads = readdirSync(`/proc/${pid}/task`);
  return threads.reduce(
    (sum, id) => sum + Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8")) / 1e9,
    0,
  );
}
