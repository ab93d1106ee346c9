// Runs the executable, which starts in a third of the time that the sources take.
import { tmpdir } from "node:os";
import { KONSUL } from "../executable.ts";

interface More {
  readonly url?: string;
  readonly input?: Uint8Array | string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** The name under which it is started. */
  readonly argv0?: string;
}

/** The command line of a process that a test ends itself. */
export function startCommand(
  words: readonly string[],
  { url, environment, cwd = tmpdir(), argv0 = "konsul" }: More = {},
) {
  return Bun.spawn([KONSUL, ...words], {
    argv0,
    cwd,
    env: { PATH: process.env["PATH"] ?? "", ...(url === undefined ? {} : { KONSUL_HTTP_ADDR: url }), ...environment },
    stdin: "pipe",
    stdout: "pipe",
    stderr: "pipe",
  });
}

/** Runs one command to its end. */
export async function konsul(words: readonly string[], more: More = {}) {
  const child = startCommand(words, more);
  if (more.input !== undefined) void child.stdin.write(more.input);
  void child.stdin.end();
  const [bytes, problems] = await Promise.all([new Response(child.stdout).bytes(), new Response(child.stderr).text()]);
  return { code: await child.exited, bytes, out: new TextDecoder().decode(bytes), problems };
}
