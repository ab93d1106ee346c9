import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterTests } from "../clean-up.ts";
import { KONSUL } from "../executable.ts";
import { reportLog, until } from "../until.ts";

export { KONSUL };

/**
 * The default of clusters in tests, so that a busy machine's slow leader is not taken for dead. A leader whose process
 * ends is still replaced at once.
 */
export const PATIENT = {
  KONSUL_RAFT_HEARTBEAT_TIMEOUT: "5s",
  KONSUL_RAFT_ELECTION_TIMEOUT: "5s",
  KONSUL_RAFT_LEADER_LEASE_TIMEOUT: "5s",
};

/** The product's defaults, for tests whose subject is a timeout. `test/runner/parts.ts` runs their files at a higher priority. */
export const SHORT_TIMEOUTS = ["--heartbeat-timeout=1s", "--election-timeout=1s", "--leader-lease-timeout=500ms"];

/** The runtime's settings, which `test/runner/parts.ts` chooses for each part. */
const RUNTIME = Object.fromEntries(Object.entries(process.env).filter(([name]) => /^(?:BUN_JSC|MIMALLOC)_/.test(name)));

const processes = new Set<Bun.Subprocess>();
const folders = new Set<string>();
const mounts = new Set<string>();
const loops = new Set<() => void>();
/** The log of an ended agent may still explain a failure, so it is reported until `cleanUp`. */
const reportedLogs: (() => void)[] = [];

afterTests(cleanUp);

/** A folder that `cleanUp` removes. */
export function temporaryFolder(name = "konsul-e2e", parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, `${name}-`));
  folders.add(folder);
  return folder;
}

/** Has `cleanUp` end this process, unless it has ended before. */
export function tracked<T extends Bun.Subprocess>(child: T): T {
  processes.add(child);
  void child.exited.then(() => processes.delete(child));
  return child;
}

/** Has `cleanUp` stop a background loop. After a failed test, it would otherwise run on beside the next ones. */
export function stopAtCleanUp(stop: () => void): void {
  loops.add(stop);
}

/** A small file system in memory, to be filled up; undefined: this process may not mount one. */
export function smallDisk(size: string): string | undefined {
  const folder = temporaryFolder();
  if (!Bun.spawnSync(["mount", "-t", "tmpfs", "-o", `size=${size}`, "tmpfs", folder]).success) return undefined;
  mounts.add(folder);
  return folder;
}

export interface AgentProcess {
  readonly url: string;
  readonly child: Bun.Subprocess;
  /** The whole log so far. */
  readonly log: () => string;
  /** Sends the signal and waits for the end. Returns the exit code. */
  end(signal: "SIGTERM" | "SIGINT" | "SIGKILL"): Promise<number>;
}

/** Starts an agent on a free port of its own, and waits until it is ready and, if it is a new single server, for its startup writes. */
export async function startAgent(
  flags: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  /** With `isReadyAwaited: false` the node may wait for other nodes. The returned address is then the given one. */
  more: { readonly isReadyAwaited: boolean; readonly executable?: string; readonly inside?: readonly string[] } = {
    isReadyAwaited: true,
  },
): Promise<AgentProcess> {
  const agent = launch(
    ["agent", ...flags],
    {
      KONSUL_PORT: "0",
      KONSUL_LIMITS_DISK_RESERVE_BYTES: "0",
      ...environment,
    },
    more.executable,
    more.inside,
  );
  if (!more.isReadyAwaited) return { url: "", ...agent };
  const hasEnded = (): boolean => agent.child.exitCode !== null || agent.child.signalCode !== null;
  const port = await until("the agent listens", () => {
    if (hasEnded()) throw new Error(`the agent ended: ${agent.log()}`);
    return /http=http:\/\/127\.0\.0\.1:(\d+)/.exec(agent.log())?.[1];
  });
  const url = `http://127.0.0.1:${port}`;
  const probe = async () => fetch(`${url}/health/ready`).catch(() => undefined);
  await until("the agent is ready", probe, { is: (response) => response?.status === 200 || hasEnded() });
  const entries = startupEntriesOf(agent.log());
  if (entries > 0 && process.env["NODE_ENV"] === "test" && (more.executable ?? KONSUL) === KONSUL)
    await until("no startup write is pending", probe, {
      is: (response) => Number(response?.headers.get("x-konsul-index")) >= entries || hasEnded(),
    });
  return { url, ...agent };
}

/**
 * The length of a new cluster's Raft log after the writes that `test/api/startup-writes.ts` lists, given what its first
 * server has logged until it was ready. For any other agent it is 0.
 */
export function startupEntriesOf(log: string): number {
  if (!log.includes("This node is leader term=2 ")) return 0;
  return log.includes("Created the ACL bootstrap token") ? 8 : 7;
}

/** Starts an agent without waiting for it. `inside`: a command that runs another one elsewhere. */
export function launchAgent(flags: readonly string[], inside: readonly string[] = []): Omit<AgentProcess, "url"> {
  return launch(["agent", ...flags], { KONSUL_LIMITS_DISK_RESERVE_BYTES: "0" }, KONSUL, inside);
}

/** Benchmarks use this module too, and measure the product's defaults. */
function timeoutsOf(command: readonly string[]): Readonly<Record<string, string>> {
  const has = (flag: RegExp): boolean => command.some((word) => flag.test(word));
  const isPatient = process.env["NODE_ENV"] === "test" && has(/^--raft-bind-addr/) && !has(/^--heartbeat-timeout/);
  return isPatient ? PATIENT : {};
}

/** A first server starts at once, unless its flags say otherwise. Earlier releases reject the variable. */
function bootstrapWaitOf(command: readonly string[], executable: string): Readonly<Record<string, string>> {
  const isAlone = command.includes("--bootstrap") || command.includes("--bootstrap-expect=1");
  return executable === KONSUL && isAlone ? { KONSUL_RAFT_BOOTSTRAP_WAIT: "0s" } : {};
}

function launch(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
  executable = KONSUL,
  inside: readonly string[] = [],
): Omit<AgentProcess, "url"> {
  const defaults = { ...RUNTIME, ...timeoutsOf(command), ...bootstrapWaitOf(command, executable) };
  const child = Bun.spawn([...inside, executable, ...command], {
    cwd: tmpdir(),
    env: { PATH: process.env["PATH"] ?? "", HOME: tmpdir(), ...defaults, ...environment },
    stdin: "ignore",
    stdout: "ignore",
    stderr: "pipe",
  });
  processes.add(child);
  let log = "";
  reportedLogs.push(reportLog(`process ${child.pid}, konsul ${command.join(" ")}`, () => log));
  void (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of child.stderr) log += decoder.decode(chunk, { stream: true });
  })();
  return {
    child,
    log: () => log,
    end: async (signal) => {
      child.kill(signal);
      const code = await child.exited;
      processes.delete(child);
      return code;
    },
  };
}

/** Ends all remaining processes of a test by their ids, and removes its folders. */
export async function cleanUp(): Promise<void> {
  for (const stop of loops) stop();
  loops.clear();
  for (const child of processes) {
    child.kill("SIGKILL");
    await child.exited;
  }
  processes.clear();
  for (const mount of mounts) Bun.spawnSync(["umount", "-l", mount]);
  mounts.clear();
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
  folders.clear();
  for (const remove of reportedLogs.splice(0)) remove();
}

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly problems: string;
}

/** Runs one command to its end. */
export async function konsul(
  words: readonly string[],
  more: {
    readonly url?: string;
    readonly input?: Uint8Array;
    readonly environment?: Readonly<Record<string, string>>;
  } = {},
): Promise<Ran> {
  const child = Bun.spawn([KONSUL, ...words], {
    cwd: tmpdir(),
    env: {
      PATH: process.env["PATH"] ?? "",
      ...(more.url === undefined ? {} : { KONSUL_HTTP_ADDR: more.url }),
      ...more.environment,
    },
    stdin: more.input ?? "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [out, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  return { code: await child.exited, out, problems };
}
