import { CString, dlopen, FFIType, read } from "bun:ffi";
import { readFileSync, realpathSync } from "node:fs";
import { LIBC } from "../base/index.ts";

/** Constants of Linux. */
const [AT_EXECFN, F_SETFD, FD_CLOEXEC] = [31, 2, 1];

/** A command that was not started, with the exit code that a shell gives it. */
export interface ExecFailure {
  readonly code: number;
  readonly reason: string;
}

/** By errno. */
const FAILURES: ReadonlyMap<number, ExecFailure> = new Map([
  [2, { code: 127, reason: "it was not found" }],
  [7, { code: 126, reason: "its variables and arguments together exceed the system's limit" }],
  [13, { code: 126, reason: "it is not executable" }],
]);

type Libc = ReturnType<typeof openLibc>;

/**
 * Runs this executable again in the same process, with more environment variables. It returns or throws only if that
 * is not possible. Linux only.
 *
 * `process.execve` would close inherited descriptors, such as that of `--config <(…)`, and rewrite variables that are
 * not UTF-8.
 */
export function execSelf(variables: Readonly<Record<string, string>>, descriptors: readonly number[]): void {
  const libc = openLibc();
  // The kernel names a process after the path that started it, which may be the symbolic link `consul`.
  const path = libc.getauxval(AT_EXECFN);
  if (path === null || realpathSync(new CString(path)) !== process.execPath) return;
  const argv = argumentVector(libc, 0);
  for (const [name, value] of Object.entries(variables)) libc.setenv(cString(name), cString(value), 1);
  withInherited(libc, descriptors, () => libc.execv(path, argv));
}

/**
 * Replaces this process by the command in the last `wordCount` words of its command line, whose bytes it keeps. It
 * returns only if that fails. Linux only.
 */
export function execCommand(
  wordCount: number,
  variables: ReadonlyMap<string, Buffer>,
  descriptors: readonly number[],
): ExecFailure {
  const libc = openLibc();
  const argv = argumentVector(libc, -wordCount);
  for (const [name, value] of variables) libc.setenv(cString(name), cString(value.toString("latin1")), 0);
  // oxlint-disable-next-line no-underscore-dangle -- the C library's name
  const errnoAt = libc.__errno_location();
  const errno = withInherited(libc, descriptors, () => {
    libc.execvp(argv[0] ?? 0n, argv);
    return errnoAt === null ? 0 : read.i32(errnoAt);
  });
  return execFailure(errno, String(libc.strerror(errno)));
}

/** `bun:ffi` needs the JIT, which a hardened unit forbids. */
export function canCallLibc(): boolean {
  try {
    openLibc();
    return true;
  } catch {
    return false;
  }
}

export function execFailure(errno: number, reason: string): ExecFailure {
  return FAILURES.get(errno) ?? { code: 126, reason };
}

/** The words of this process's command line, from this position. */
function argumentVector(libc: Libc, from: number): BigUint64Array {
  const words = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1).slice(from);
  return BigUint64Array.from([...words.map((word) => libc.strdup(cString(word))), 0n]);
}

function withInherited<T>(libc: Libc, descriptors: readonly number[], exec: () => T): T {
  // A collection in progress may start a thread. That fails during an exec, and the runtime would abort.
  Bun.gc(true);
  // The runtime has marked them close-on-exec, and will do so again.
  for (const descriptor of descriptors) libc.fcntl(descriptor, F_SETFD, 0);
  const result = exec();
  for (const descriptor of descriptors) libc.fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  return result;
}

function cString(bytes: string): Buffer {
  return Buffer.from(`${bytes}\0`, "latin1");
}

function openLibc() {
  const { i32, u64, ptr: pointer } = FFIType;
  return dlopen(LIBC, {
    getauxval: { args: [u64], returns: pointer },
    strdup: { args: [pointer], returns: u64 },
    setenv: { args: [pointer, pointer, i32], returns: i32 },
    fcntl: { args: [i32, i32, i32], returns: i32 },
    execv: { args: [pointer, pointer], returns: i32 },
    execvp: { args: [u64, pointer], returns: i32 },
    strerror: { args: [i32], returns: FFIType.cstring },
    __errno_location: { args: [], returns: pointer },
  }).symbols;
}
