import { existsSync, readdirSync, readFileSync } from "node:fs";

export interface RunningProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Without /proc, the process group stands in for it. */
  readonly session: number;
  /** Clock ticks since the boot; 0 without /proc. */
  readonly startTime: number;
  readonly name: string;
  /** It has ended, but still links its parent to its session. */
  readonly isZombie?: boolean;
}

const PS = ["ps", "-A", ...["pid=", "ppid=", "pgid=", "stat=", "comm="].flatMap((column) => ["-o", column])];
const PS_TIMEOUT_MS = 2000;

/** The processes of this machine; with /proc, also its zombies. Undefined if there is neither /proc nor `ps`. */
export function runningProcesses(): readonly RunningProcess[] | undefined {
  // The /proc of another PID namespace, which `ps` reads too, has IDs that mean unrelated processes here.
  const own = procFile("self", "stat");
  if (own !== "" && !own.startsWith(`${process.pid} `)) return undefined;
  if (!existsSync(`/proc/${process.pid}/stat`)) return listedByPs();
  const pids = readdirSync("/proc").map(Number).filter(Number.isInteger);
  return pids.flatMap((pid) => listedProcess(pid) ?? []);
}

/** Undefined if the process has ended, or /proc does not show it. */
export function runningProcess(which: number | "self"): RunningProcess | undefined {
  const listed = listedProcess(which);
  return listed?.isZombie === true ? undefined : listed;
}

function listedProcess(which: number | "self"): RunningProcess | undefined {
  const [, pid, name, fields = ""] = /(\d+) \((.*)\) (.*)/s.exec(procFile(which, "stat")) ?? [];
  const { 0: state, 1: parent, 2: group, 3: session, 17: threadCount, 19: startTime } = fields.split(" ");
  if (name === undefined) return undefined;
  return {
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    startTime: Number(startTime),
    name,
    // A process also shows as a zombie if only its main thread has ended.
    isZombie: state === "Z" && Number(threadCount) <= 1,
  };
}

/** Empty if the process has ended, or the file cannot be read. */
export function procFile(pid: number | "self", name: "stat" | "status" | "environ" | "limits"): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}

function listedByPs(): readonly RunningProcess[] | undefined {
  try {
    const { stdout } = Bun.spawnSync(PS, { timeout: PS_TIMEOUT_MS });
    const rows = [...stdout.toString().matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.*)$/gm)];
    if (rows.length === 0) return undefined;
    return rows.map(([, pid, parent, group, name = ""]) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: Number(group),
      startTime: 0,
      name,
    }));
  } catch {
    return undefined;
  }
}
