import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface Nodes {
  /** Of the first server, which is also the first leader. */
  readonly url: string;
  /** Kills another server. */
  readonly killOther: () => Promise<void>;
  /** Kills the first server, and starts it again after this time. */
  readonly interruptFirst: (downMs: number) => Promise<void>;
  /** Starts a client agent. */
  readonly startClient: (name: string) => Promise<{ readonly url: string; readonly kill: () => void }>;
  readonly stop: () => Promise<void>;
}

const KONSUL = join(import.meta.dir, "..", "..", "dist", "konsul");
const LISTENING = /http=(http:\/\/127\.0\.0\.1:\d+)/;

/** Starts a cluster on this host. `token` is its management token; without one, ACLs are disabled. */
export async function startNodes(count: number, token = "", { hasBackup = false } = {}): Promise<Nodes> {
  const directory = mkdtempSync(join(tmpdir(), "konsul-screenshots-"));
  const [firstPort = 0, ...peerPorts] = freePorts(count + 1);
  const peers = peerPorts.map((port) => `127.0.0.1:${port}`);
  const backupFlags = hasBackup ? await prepareBackup(directory) : [];
  const children: Bun.Subprocess[] = [];
  // Also if a scene fails before it is complete.
  process.on("exit", () => {
    for (const child of children) child.kill("SIGKILL");
  });
  const start: (flags: readonly string[]) => ReturnType<Nodes["startClient"]> = async (flags) => {
    const child = Bun.spawn([KONSUL, "agent", "--join-token", "secret", "--datacenter", "eu-central", ...flags], {
      env: { KONSUL_LIMITS_DISK_RESERVE_BYTES: "0", KONSUL_DNS_PORT: "0" },
      stdout: "ignore",
      stderr: "pipe",
    });
    children.push(child);
    return { url: await urlOf(child.stderr), kill: () => child.kill("SIGKILL") };
  };
  const serverFlags = peers.map((address, at) => {
    const joining = ["--join", peers.join(), ...(at === 0 ? ["--bootstrap", "--raft-bootstrap-wait=0s"] : [])];
    const id = `node-${at + 10}`;
    const own = [
      `--port=${at === 0 ? firstPort : 0}`,
      "--node-id",
      id,
      "--node-name",
      `server-${at + 1}`,
      "--data-dir",
      join(directory, id),
      "--raft-bind-addr",
      address,
      ...(token === "" ? [] : ["--acl-enabled", "--acl-initial-management-token", token]),
    ];
    return [...own, "--agents-ttl", "5s", ...backupFlags, ...joining];
  });
  await Promise.all(serverFlags.map(start));
  const url = `http://127.0.0.1:${firstPort}`;
  await untilFormed(url, count, token);
  return {
    url,
    startClient: async (name) =>
      start([
        "--client",
        "--port=0",
        "--node-name",
        name,
        "--data-dir",
        join(directory, name),
        "--join",
        peers.join(","),
      ]),
    killOther: async () => {
      const last = children[count - 1];
      last?.kill("SIGKILL");
      await last?.exited;
    },
    interruptFirst: async (downMs) => {
      children[0]?.kill("SIGKILL");
      await Bun.sleep(downMs);
      await start(serverFlags[0] ?? []);
      await untilFormed(url, count, token);
    },
    stop: async () => {
      for (const child of children) child.kill("SIGKILL");
      await Promise.all(children.map(async ({ exited }) => exited));
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Creates a store and a key, and returns the flags that name them. */
async function prepareBackup(directory: string): Promise<readonly string[]> {
  const store = join(directory, "backup");
  const keyFile = join(directory, "backup.key");
  mkdirSync(store);
  await Bun.$`${KONSUL} backup keygen ${keyFile}`.quiet();
  return ["--backup-url", `file://${store}`, "--backup-key-file", keyFile];
}

function freePorts(count: number): readonly number[] {
  const socket = { data: (): void => undefined };
  const listeners = Array.from({ length: count }, () => Bun.listen({ hostname: "127.0.0.1", port: 0, socket }));
  const ports = listeners.map(({ port }) => port);
  for (const listener of listeners) listener.stop(true);
  return ports;
}

async function urlOf(log: ReadableStream<Uint8Array>): Promise<string> {
  const found = Promise.withResolvers<string>();
  const read = async (): Promise<void> => {
    const decoder = new TextDecoder();
    let text = "";
    for await (const chunk of log) {
      text += decoder.decode(chunk, { stream: true });
      const url = LISTENING.exec(text)?.[1];
      if (url !== undefined) found.resolve(url);
    }
    found.reject(new Error(`An agent ended: ${text}`));
  };
  void read();
  return found.promise;
}

async function untilFormed(url: string, count: number, token: string): Promise<void> {
  for (;;) {
    const response = await fetch(`${url}/cluster/status`, { headers: { "X-Konsul-Token": token } });
    const status: unknown = await response.json();
    const isFormed = typeof status === "object" && status !== null && "voters" in status && status.voters === count;
    if (response.ok && isFormed && (await fetch(`${url}/health/ready`)).ok) return;
    await Bun.sleep(50);
  }
}
