import { dlopen } from "bun:ffi";
import { closeSync } from "node:fs";
import { LIBC } from "../base/index.ts";

export interface RunOptions {
  /** Kills the program and its children. */
  readonly signal: AbortSignal;
  readonly onStdout: (part: Uint8Array) => void;
  readonly onStderr: (part: Uint8Array) => void;
}

/** The descriptors of a pipe's two ends. */
interface Pipe {
  readonly read: number;
  readonly write: number;
}

const O_CLOEXEC = 0x80000;

/** The process groups that are running. Nobody would enforce their timeouts after the agent's exit. */
const groups = new Set<number>();
let pipe2: ((ends: Int32Array, flags: number) => number) | undefined;

/**
 * Runs a program in a process group of its own, until it has exited and its output has ended. Returns its exit code, or
 * the name of the signal that ended it. @throws Error if it cannot be started
 */
export async function runProgram(command: readonly string[], options: RunOptions): Promise<number | string> {
  const pipes = [openPipe(), openPipe()] as const;
  const unclosed = new Set(pipes.flatMap((pipe) => (pipe === undefined ? [] : [pipe.read, pipe.write])));
  try {
    const [out, errors] = pipes;
    const child = Bun.spawn([...command], {
      detached: true,
      env: process.env,
      stdio: ["ignore", out?.write ?? "pipe", errors?.write ?? "pipe"],
    });
    // The output ends only when no process has the writing end.
    for (const pipe of pipes) if (pipe !== undefined && unclosed.delete(pipe.write)) closeSync(pipe.write);
    return await follow(child, [streamOf(out, child.stdout), streamOf(errors, child.stderr)], options);
  } finally {
    for (const descriptor of unclosed) closeSync(descriptor);
  }
}

type Stream = ReadableStream<Uint8Array>;

interface Reader {
  read(): Promise<{ readonly done: true } | { readonly done: false; readonly value: Uint8Array }>;
}

function streamOf(pipe: Pipe | undefined, ofRuntime: Stream | number | undefined): Stream {
  return typeof ofRuntime === "object" ? ofRuntime : Bun.file(pipe?.read ?? -1).stream();
}

async function follow(
  child: Bun.Subprocess,
  streams: readonly [stdout: Stream, stderr: Stream],
  { signal, onStdout, onStderr }: RunOptions,
): Promise<number | string> {
  const stdout = streams[0].getReader();
  const stderr = streams[1].getReader();
  const kill = (): void => {
    killGroup(child.pid);
    // A program that has left the group may still hold the pipes.
    void stdout.cancel();
    void stderr.cancel();
  };
  if (groups.size === 0) process.on("exit", killGroups);
  groups.add(child.pid);
  signal.addEventListener("abort", kill);
  try {
    const [code] = await Promise.all([child.exited, drain(stdout, onStdout), drain(stderr, onStderr)]);
    return child.signalCode ?? code;
  } finally {
    signal.removeEventListener("abort", kill);
    groups.delete(child.pid);
    if (groups.size === 0) process.off("exit", killGroups);
  }
}

async function drain(reader: Reader, onPart: RunOptions["onStdout"]): Promise<void> {
  for (let part = await reader.read(); !part.done; part = await reader.read()) onPart(part.value);
}

function killGroups(): void {
  for (const group of groups) killGroup(group);
}

function killGroup(group: number): void {
  try {
    process.kill(-group, "SIGKILL");
  } catch {
    // The program has just exited.
  }
}

/**
 * Opens a real pipe. The runtime's own are sockets, which a script on Linux cannot open as `/dev/stdout`. Returns
 * undefined if the C library cannot be called, as without the JIT compiler, or has no descriptor left.
 */
function openPipe(): Pipe | undefined {
  try {
    pipe2 ??= dlopen(LIBC, { pipe2: { args: ["ptr", "i32"], returns: "i32" } }).symbols.pipe2;
  } catch {
    return undefined;
  }
  const ends = new Int32Array(2);
  if (pipe2(ends, O_CLOEXEC) !== 0) return undefined;
  const [read = -1, write = -1] = ends;
  return { read, write };
}
