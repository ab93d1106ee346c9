import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const SOURCE = join(import.meta.dir, "sick-disk.c");
const CACHE = join(import.meta.dir, "../../.cache");

/** `all`: also reads, writes, opens, stats, renames and removals, but not mapped pages or a `write` of eight bytes. */
export type DiskCalls = "syncs" | "all";

export interface AffectedCall {
  readonly isMainThread: boolean;
  /** Such as `fdatasync` or `openat`. */
  readonly name: string;
  readonly path: string;
}

/**
 * Makes a directory full, slow or hung for the processes that were started with `inside`. It intercepts their system
 * calls, so it needs neither root nor a mount, and SIGKILL always ends them. The test's own calls are not affected.
 *
 *     test.if(requires("sick disks"))("…", async () => {
 *       const disk = new SickDisk(dataDirectory, temporaryFolder());
 *       const agent = await startAgent(flags, {}, { isReadyAwaited: true, inside: disk.inside });
 *       disk.hang("all");
 */
export class SickDisk {
  /** In front of a command, which keeps its process ID. */
  readonly inside: readonly string[];
  readonly #control: string;

  /** Needs a C compiler and Linux 5.19. */
  static isPossible(): boolean {
    if (process.platform !== "linux" || Bun.which("cc") === null) return false;
    const control = mkdtempSync(join(tmpdir(), "konsul-sick-"));
    try {
      return Bun.spawnSync([...new SickDisk(control, control).inside, "true"]).success;
    } finally {
      rmSync(control, { recursive: true });
    }
  }

  /**
   * `directory` is absolute, has no symbolic links, and need not exist. `control` is a directory for this disk's state.
   * Each intercepted call costs two context switches, so a measurement intercepts only syncs.
   */
  constructor(directory: string, control: string, intercepted: DiskCalls = "all") {
    mkdirSync(control, { recursive: true });
    writeFileSync(join(control, "calls"), "");
    this.#control = control;
    this.inside = [builtSupervisor(), ...(intercepted === "syncs" ? ["--syncs"] : []), control, directory];
  }

  /** No space is free, and no file can grow. Removing a file frees nothing, as if another program took the space. */
  fill(): void {
    this.#set("full 0");
  }

  slow(calls: DiskCalls, delayMs: number): void {
    this.#set(`${calls} ${delayMs}`);
  }

  hang(calls: DiskCalls): void {
    this.slow(calls, Number.MAX_SAFE_INTEGER);
  }

  /** The waiting calls go on. */
  heal(): void {
    this.#set("none 0");
  }

  /** Every call so far that has failed or begun to wait. */
  affectedCalls(): AffectedCall[] {
    const lines = readFileSync(join(this.#control, "calls"), "utf8").matchAll(/^(\w+) (\w+) (.*)\n/gm);
    return [...lines].map(([, thread, name, path]) => ({ isMainThread: thread === "main", name, path }));
  }

  #set(fault: string): void {
    symlinkSync(fault, join(this.#control, "next"));
    renameSync(join(this.#control, "next"), join(this.#control, "fault"));
  }
}

/** The supervisor's executable, which is compiled into `cache` unless it is there. */
export function builtSupervisor(cache = CACHE): string {
  const executable = join(cache, `sick-disk-${Bun.hash(readFileSync(SOURCE)).toString(16)}`);
  if (existsSync(executable)) return executable;
  mkdirSync(cache, { recursive: true });
  // Several test processes may build it at once, and those in PID namespaces have the same process ID.
  const built = `${executable}.${crypto.randomUUID()}`;
  const { success, stderr } = Bun.spawnSync(["cc", "-std=gnu2x", "-O1", "-o", built, SOURCE]);
  if (!success) throw new Error(`cannot compile ${SOURCE}: ${stderr.toString()}`);
  renameSync(built, executable);
  return executable;
}
