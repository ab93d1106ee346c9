import { CString, dlopen, FFIType } from "bun:ffi";
import { readdirSync, readFileSync, readlinkSync, realpathSync } from "node:fs";

/** Constants of Linux. */
const [AT_EXECFN, F_SETFD, FD_CLOEXEC] = [31, 2, 1];

/**
 * Runs this executable again in the same process, with more environment variables. It returns or throws only if that
 * is not possible. Linux only.
 *
 * `process.execve` would close inherited descriptors, such as that of `--config <(…)`, and rewrite variables that are
 * not UTF-8.
 */
export function execSelf(variables: Readonly<Record<string, string>>): void {
  const libc = openLibc();
  // The kernel names a process after the path that started it, which may be the symbolic link `consul`.
  const path = libc.getauxval(AT_EXECFN);
  if (path === null || realpathSync(new CString(path)) !== process.execPath) return;
  const words = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
  const argv = BigUint64Array.from([...words.map((word) => libc.strdup(cString(word))), 0n]);
  for (const [name, value] of Object.entries(variables)) libc.setenv(cString(name), cString(value), 1);
  const inherited = readdirSync("/proc/self/fd").map(Number).filter(isInherited);
  // A collection in progress may start a thread. That fails during an exec, and the runtime would abort.
  Bun.gc(true);
  // The runtime has marked them close-on-exec, and will do so again.
  for (const descriptor of inherited) libc.fcntl(descriptor, F_SETFD, 0);
  libc.execv(path, argv);
  for (const descriptor of inherited) libc.fcntl(descriptor, F_SETFD, FD_CLOEXEC);
}

/** So far, the runtime has opened only its event loop and files about this process. */
function isInherited(descriptor: number): boolean {
  try {
    return descriptor > 2 && !/^(?:anon_inode:|\/proc\/)/.test(readlinkSync(`/proc/self/fd/${descriptor}`));
  } catch {
    // The descriptor of the listing itself.
    return false;
  }
}

function cString(bytes: string): Buffer {
  return Buffer.from(`${bytes}\0`, "latin1");
}

function openLibc() {
  const { i32, u64, ptr: pointer } = FFIType;
  // The loader of musl takes this name for itself, too.
  return dlopen("libc.so.6", {
    getauxval: { args: [u64], returns: pointer },
    strdup: { args: [pointer], returns: u64 },
    setenv: { args: [pointer, pointer, i32], returns: i32 },
    fcntl: { args: [i32, i32, i32], returns: i32 },
    execv: { args: [pointer, pointer], returns: i32 },
  }).symbols;
}
