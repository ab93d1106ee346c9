// Keeps the rule in src/cli/README.md, "What a command inherits". The runtime closes descriptors and resets
// signals when it starts a program, so `lock`, `watch` and `kv env` all start their commands here.
import { readdirSync, readlinkSync } from "node:fs";
import { constants } from "node:os";
import { codeOf } from "../../base/index.ts";
import type { ExecFailure } from "../exec-self.ts";
import { say } from "../terminal/messages.ts";
import { procFile } from "./process-list.ts";

const { SIGCHLD, SIGINT, SIGPIPE, SIGTERM, SIGXFSZ } = constants.signals;
const SIGNALS = Array.from({ length: 64 }, (_, index) => index + 1);
/** The C library reserves these signals, and lets no program set them. */
const RESERVED_SIGNALS = [32, 33];
const ENV = "/usr/bin/env";

/** What the caller has set up for a command, and the runtime would not pass on. It is empty without /proc. */
export interface Inheritance {
  /** The descriptors beyond the standard ones. */
  readonly descriptors: readonly number[];
  readonly ignoredSignals: readonly number[];
}

export interface SpawnOptions {
  readonly inheritance: Inheritance;
  readonly stdin: "inherit" | "ignore" | Uint8Array | Blob;
  /** The variables that the command gets in addition to those of the caller. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly detached?: boolean;
  readonly signal?: AbortSignal;
}

export const NO_INHERITANCE: Inheritance = { descriptors: [], ignoredSignals: [] };

let canEnvIgnore: boolean | undefined;
let inherited: Inheritance | undefined;

/** The first call counts. It must come before the process opens anything, or listens to a signal. */
export function readInheritance(): Inheritance {
  return (inherited ??= presentInheritance());
}

function presentInheritance(): Inheritance {
  const mask = /^SigIgn:\s*(\w+)/m.exec(procFile("self", "status"))?.[1];
  if (mask === undefined) return NO_INHERITANCE;
  // The runtime always ignores SIGPIPE and SIGXFSZ, which hides the caller's choice. systemd ignores SIGPIPE by default.
  const isService = process.env["SYSTEMD_EXEC_PID"] === String(process.pid);
  const omitted = new Set([...RESERVED_SIGNALS, SIGXFSZ, ...(isService ? [] : [SIGPIPE])]);
  const isIgnored = (signal: number): boolean => ((BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n) === 1n;
  const ignoredSignals = SIGNALS.filter((signal) => isIgnored(signal) && !omitted.has(signal));
  const descriptors = readdirSync("/proc/self/fd").map(Number).filter(isInherited);
  return { descriptors, ignoredSignals };
}

/** Call this before any child is started: while SIGCHLD is ignored, the kernel discards exit codes. */
export function keepExitCodes({ ignoredSignals }: Inheritance): void {
  if (ignoredSignals.includes(SIGCHLD) && process.listenerCount("SIGCHLD") === 0)
    process.on("SIGCHLD", () => undefined);
}

/**
 * Starts a command as a child. SIGINT and SIGTERM always stop it, although a script ignores SIGINT for its background
 * jobs. @throws Error if it cannot be started
 */
export function spawnCommand(
  command: readonly string[],
  { inheritance, stdin, variables, ...options }: SpawnOptions,
): Bun.Subprocess {
  keepExitCodes(inheritance);
  const { descriptors, ignoredSignals } = inheritance;
  const ignored = ignoredSignals.filter((signal) => signal !== SIGINT && signal !== SIGTERM);
  const spawn = (prefix: readonly string[]): Bun.Subprocess =>
    withDescriptors(descriptors, (further) =>
      Bun.spawn([...prefix, ...command], {
        ...options,
        // Only without `env` does the runtime keep bytes that are not UTF-8.
        ...(variables === undefined ? {} : { env: { ...process.env, ...variables } }),
        stdio: [stdin, "inherit", "inherit", ...further],
      }),
    );
  try {
    return spawn(ignoringPrefix(command[0] ?? "", ignored));
  } catch (cause) {
    if (codeOf(cause) !== "ENOEXEC") throw cause;
    // As for `env` and `flock`, a file without an interpreter line is a shell script.
    return spawn(["/bin/sh", "-c", 'exec "$@"', "sh"]);
  }
}

/** Replaces this process by the command that ends its command line. It returns only if that fails. Linux only. */
export async function replaceByCommand(
  command: readonly string[],
  variables: ReadonlyMap<string, Buffer>,
  { descriptors, ignoredSignals }: Inheritance,
): Promise<ExecFailure> {
  // An exec keeps an ignored signal, and resets one that has a listener.
  for (const name of ["SIGPIPE", "SIGXFSZ"] as const)
    if (!ignoredSignals.includes(constants.signals[name])) process.on(name, () => undefined);
  const { canCallLibc, execCommand } = await import("../exec-self.ts");
  if (canCallLibc()) return execCommand(command.length, variables, descriptors);
  const { execWithoutJit } = await import("./exec-without-jit.ts");
  return execWithoutJit(command, variables, descriptors);
}

/**
 * The runtime first copies each descriptor to a number above the highest one, which must be within the limit of open
 * files. A command seldom needs the descriptors that prevent this, so it starts without them.
 */
function withDescriptors(
  descriptors: readonly number[],
  spawn: (further: readonly (number | "ignore")[]) => Bun.Subprocess,
): Bun.Subprocess {
  const kept = descriptors.toSorted((a, b) => a - b);
  for (;;) {
    const numbers = Array.from({ length: (kept.at(-1) ?? 2) - 2 }, (_, index) => index + 3);
    try {
      const child = spawn(numbers.map((number) => (kept.includes(number) ? number : "ignore")));
      const omitted = descriptors.filter((one) => !kept.includes(one)).join(", ");
      if (omitted !== "")
        say.warn(`The limit of open files (ulimit -n) is too low to pass these descriptors to the command: ${omitted}`);
      return child;
    } catch (cause) {
      const isCopyFailure = cause instanceof Error && "syscall" in cause && cause.syscall === "fcntl";
      if (!isCopyFailure || kept.pop() === undefined) throw cause;
    }
  }
}

/** The words that ignore the signals, and then become the program in the same process. */
function ignoringPrefix(program: string, signals: readonly number[]): readonly string[] {
  // Without a prefix, the spawn itself reports a program that cannot be started.
  if (signals.length === 0 || Bun.which(program) === null) return [];
  // GNU's env is preferred, as dash drops variables such as `a.b` and the exported functions of bash.
  canEnvIgnore ??= Bun.which(ENV) !== null && Bun.spawnSync([ENV, "--ignore-signal=1"], { env: {} }).success;
  if (canEnvIgnore && !program.includes("=")) return [ENV, `--ignore-signal=${signals.join()}`, "--"];
  return Bun.which("/bin/sh") === null ? [] : ["/bin/sh", "-c", `trap '' ${signals.join(" ")}; exec "$@"`, "sh"];
}

/** So far, the runtime has opened only its event loop and files about this process. */
function isInherited(descriptor: number): boolean {
  try {
    const target = readlinkSync(`/proc/self/fd/${descriptor}`);
    return descriptor > 2 && !target.startsWith("anon_inode:") && !target.startsWith(`${ownProcDirectory()}/`);
  } catch {
    // The descriptor of the listing itself.
    return false;
  }
}

/** /proc may be that of another PID namespace. */
function ownProcDirectory(): string {
  return `/proc/${readlinkSync("/proc/self")}`;
}
