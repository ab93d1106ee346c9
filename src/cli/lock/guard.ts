import { ProcessTree, type Marks, type Root } from "../processes/process-tree.ts";
import { say } from "../terminal/messages.ts";

/**
 * The guard waits as a shell, which needs little memory, and only built-in commands. It reads the command's process ID
 * and start time, and then a line that dismisses it. If its input ends before that, it runs `killUnguarded` in this
 * executable, which it keeps open because an upgrade may remove the file.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM USR1 USR2 ALRM
running=/proc/$1/exe program=$2; shift 2
[ -r "$running" ] && command exec 3<"$running" && program=/proc/self/fd/3
read -r pid started && read -r end && exit
"$program" "$@" $pid $started || kill -KILL -$pid $pid 2>/dev/null`;

/** A process that kills a locked command if this process dies, as by `kill -9`: no command may run on without its lock. */
export class Guard {
  readonly #input: Bun.FileSink | undefined;

  constructor({ limit, variable }: Required<Marks>) {
    const program = Bun.main.includes("$bunfs") ? [process.execPath] : [process.execPath, Bun.main];
    try {
      this.#input = Bun.spawn(
        [
          "/bin/sh",
          "-c",
          SCRIPT,
          "konsul-lock-guard",
          String(process.pid),
          ...program,
          "--lock-guard",
          limit,
          variable,
        ],
        {
          stdio: ["pipe", "ignore", "inherit"],
          env: { PATH: process.env["PATH"] ?? "" },
          cwd: "/",
          // The guard must survive a SIGKILL for this process's whole group.
          detached: true,
        },
      ).stdin;
    } catch {
      // Some containers have no shell.
    }
  }

  watch({ pid, startTime }: Root): void {
    void this.#send(`${pid} ${startTime}\n`);
  }

  async dismiss(): Promise<void> {
    await this.#send("\n\n");
  }

  async #send(lines: string): Promise<void> {
    try {
      await Promise.all([this.#input?.write(lines), this.#input?.flush()]);
    } catch {
      // The guard was killed.
    }
  }
}

/** Kills the command of a lock holder that has died. The arguments are those after `--lock-guard`. */
export async function killUnguarded([
  limit = "",
  variable = "",
  pid,
  started = "0",
]: readonly string[]): Promise<number> {
  if (!variable.startsWith("KONSUL_LOCK_")) return 2;
  const root = Number(pid) > 1 ? { pid: Number(pid), startTime: Number(started) } : undefined;
  const survivors = await new ProcessTree(root, { limit, variable }).stop({ graceMs: 0 });
  if (survivors !== undefined) say.error(`The holder of a lock was killed, and ${survivors}`);
  return 0;
}
