// A unique, huge soft limit of file locks marks a command's processes. Linux does not enforce that limit, and shows it
// to every user. Unlike a variable, a parent or a process group, it survives `env -i`, a double fork and `setsid`.
// A subreaper cannot replace it: when the holder of a lock is killed, its orphans go to init.
import { dlopen, FFIType } from "bun:ffi";
import { LIBC } from "../../base/index.ts";
import { procFile } from "./process-list.ts";

const RLIMIT_LOCKS = 10;
/** The first digits of every mark, which tell it from a limit that an operator has set. */
const PREFIX = "8888";
/** Replaces the prefix in a process that is sent SIGTERM, and so in those that it starts afterwards. */
const TERMINATED_PREFIX = "8889";
const MARK = new RegExp(String.raw`^Max file locks +(${PREFIX}|${TERMINATED_PREFIX})(\d{15}) `, "m");

/** The soft and the hard limit. */
type Limits = BigUint64Array | null;
type Prlimit = (pid: number, resource: number, wanted: Limits, previous: Limits) => number;
let prlimit: Prlimit | undefined;

export function newLimitMark(): string {
  return PREFIX + String(Math.floor(Math.random() * 1e15)).padStart(15, "0");
}

export function limitMarkOf(pid: number): string | undefined {
  const digits = MARK.exec(procFile(pid, "limits"))?.[2];
  return digits === undefined ? undefined : PREFIX + digits;
}

/** The processes that `spawn` starts inherit the mark, if the system supports it. */
export function withLimitMark<T>(mark: string, spawn: (isMarked: boolean) => T): T {
  const previous = swapSoftLimit(process.pid, BigInt(mark));
  if (previous === undefined) return spawn(false);
  try {
    return spawn(limitMarkOf(process.pid) === mark);
  } finally {
    swapSoftLimit(process.pid, previous);
  }
}

/**
 * Records in a process's mark that it gets SIGTERM, where the holders of nested locks see it too. Returns false if that
 * was already recorded.
 */
export function markTerminated(pid: number): boolean {
  const [, prefix, digits = ""] = MARK.exec(procFile(pid, "limits")) ?? [];
  if (prefix === PREFIX) swapSoftLimit(pid, BigInt(TERMINATED_PREFIX + digits));
  return prefix !== TERMINATED_PREFIX;
}

/** Returns the previous limit, or undefined if it cannot be changed. */
function swapSoftLimit(pid: number, soft: bigint): bigint | undefined {
  prlimit ??= openPrlimit();
  const limits = new BigUint64Array(2);
  if (prlimit?.(pid, RLIMIT_LOCKS, null, limits) !== 0) return undefined;
  return prlimit(pid, RLIMIT_LOCKS, limits.with(0, soft), null) === 0 ? limits[0] : undefined;
}

function openPrlimit(): Prlimit | undefined {
  if (process.platform !== "linux") return undefined;
  const call = { args: [FFIType.i32, FFIType.i32, FFIType.ptr, FFIType.ptr], returns: FFIType.i32 } as const;
  try {
    return dlopen(LIBC, { prlimit: call }).symbols.prlimit;
  } catch {
    return undefined;
  }
}
