// A unique, huge soft limit of file locks marks a command's processes. Linux does not enforce that limit, and shows it
// to every user. Unlike a variable, a parent or a process group, it survives `env -i`, a double fork and `setsid`.
import { dlopen, FFIType } from "bun:ffi";
import { procFile } from "./process-list.ts";

const RLIMIT_LOCKS = 10;
/** The first digits of every mark, which tell it from a limit that an operator has set. */
const PREFIX = "8888";
const MARK = new RegExp(String.raw`^Max file locks +(${PREFIX}\d{15}) `, "m");

type LimitCalls = Record<"getrlimit" | "setrlimit", (resource: number, softAndHard: BigUint64Array) => number>;
let libc: LimitCalls | undefined;

export function newLimitMark(): string {
  return PREFIX + String(Math.floor(Math.random() * 1e15)).padStart(15, "0");
}

export function limitMarkOf(pid: number): string | undefined {
  return MARK.exec(procFile(pid, "limits"))?.[1];
}

/** The processes that `spawn` starts inherit the mark, if the system supports it. */
export function withLimitMark<T>(mark: string, spawn: (isMarked: boolean) => T): T {
  libc ??= openLimitCalls();
  const limits = new BigUint64Array(2);
  if (libc?.getrlimit(RLIMIT_LOCKS, limits) !== 0) return spawn(false);
  libc.setrlimit(RLIMIT_LOCKS, limits.with(0, BigInt(mark)));
  try {
    return spawn(limitMarkOf(process.pid) === mark);
  } finally {
    libc.setrlimit(RLIMIT_LOCKS, limits);
  }
}

function openLimitCalls(): LimitCalls | undefined {
  if (process.platform !== "linux") return undefined;
  const call = { args: [FFIType.i32, FFIType.ptr], returns: FFIType.i32 } as const;
  for (const name of ["libc.so.6", `libc.musl-${process.arch === "x64" ? "x86_64" : "aarch64"}.so.1`]) {
    try {
      return dlopen(name, { getrlimit: call, setrlimit: call }).symbols;
    } catch {
      // The system has another C library.
    }
  }
  return undefined;
}
