import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface Nodes {
  /** Of a node that is not the leader, where there are several. */
  readonly url: string;
  /** Kills another server. */
  readonly killOther: () => Promise<void>;
  /** Starts a client agent. */
  readonly startClient: (name: string) => Promise<{ readonly url: string; readonly kill: () => void }>;
  readonly stop: () => Promise<void>;
}

const KONSUL = join(import.meta.dir, "..", "..", "dist", "konsul");
const LISTENING = /http=(http:\/\/127\.0\.0\.1:\d+)/;

/** Starts a cluster on this host. `token` is its management token; without one, ACLs are disabled. */
export async function startNodes(count: number, token = ""): Promise<Nodes> {
  const directory = mkdtempSync(join(tmpdir(), "konsul-screenshots-"));
  const peers = freePorts(count).map((port) => `127.0.0.1:${port}`);
  const children: Bun.Subprocess[] = [];
  // Also if a scene fails before it is complete.
  process.on("exit", () => {
    for (const child of children) child.kill("SIGKILL");
  });
  const start: (flags: readonly string[]) => ReturnType<Nodes["startClient"]> = async (flags) => {
    const child = Bun.spawn(
      [KONSUL, "agent", "--port", "0", "--join-token", "secret", "--datacenter", "eu-central", ...flags],
      {
        env: { KONSUL_LIMITS_DISK_RESERVE_BYTES: "0", KONSUL_DNS_PORT: "0" },
        stdout: "ignore",
        stderr: "pipe",
      },
    );
    children.push(child);
    return { url: await urlOf(child.stderr), kill: () => child.kill("SIGKILL") };
  };
  const urls = await Promise.all(
    peers.map(async (address, at) => {
      const joining = ["--join", peers.join(), ...(at === 0 ? ["--bootstrap", "--raft-bootstrap-wait=0s"] : [])];
      const id = `node-${at + 10}`;
      const own = [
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
      return (await start([...own, "--agents-ttl", "5s", ...joining])).url;
    }),
  );
  const [url = ""] = urls;
  await untilFormed(url, count, token);
  return {
    url,
    startClient: async (name) =>
      start(["--client", "--node-name", name, "--data-dir", join(directory, name), "--join", peers.join(",")]),
    killOther: async () => {
      const last = children[count - 1];
      last?.kill("SIGKILL");
      await last?.exited;
    },
    stop: async () => {
      for (const child of children) child.kill("SIGKILL");
      await Promise.all(children.map(async ({ exited }) => exited));
      rmSync(directory, { recursive: true, force: true });
    },
  };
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
