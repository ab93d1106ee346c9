// Three servers of Konsul or of etcd, open or secured, as the benchmarks that compare them need them.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { GoFlags } from "../conformance/etcd/go-client.ts";
import { KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import type { Contender, Shape } from "./contest.ts";
import type { Running } from "./running.ts";
import type { Calls } from "./systems.ts";
import { wrk, type Load } from "./wrk.ts";

export const NODES = [0, 1, 2];

/** Returns what stands in front of the command of the server with this data directory. */
export type Inside = (directory: string) => readonly string[];

export interface Cluster extends Running {
  readonly grpcUrls: readonly string[];
  /** With authentication, their client has a role that may list, read, write and delete the keys that begin with `k`. */
  readonly calls: Calls;
  /** For the same client over gRPC, at the leader. */
  clientFlags(): Promise<GoFlags>;
  watcherCount(url: string): Promise<number>;
  /** Waits for the work that a load leaves behind, so that it slows no other system's turn. */
  settle(): Promise<void>;
}

export interface HttpLoad {
  readonly kind: "write" | "consistentRead" | "defaultRead";
  readonly at: "leader" | "follower";
  readonly isStrict?: boolean;
}

export function contenderOf(cluster: Cluster, load: (shape: Shape) => Promise<Load>): Contender {
  return {
    name: cluster.calls.name,
    pids: () => cluster.pids(),
    term: async () => cluster.term(),
    load: async (shape) => {
      const done = await load(shape);
      await cluster.settle();
      return done;
    },
  };
}

export function httpContender(cluster: Cluster, { kind, at, isStrict }: HttpLoad): Contender {
  return contenderOf(cluster, async (shape) => wrk(await cluster[at](), cluster.calls[kind], { ...shape, isStrict }));
}

export function urlOf(hasTls: boolean, port: number): string {
  return `${hasTls ? "https" : "http"}://127.0.0.1:${port}`;
}

export interface Certificates {
  readonly ca: string;
  readonly caKey: string;
  readonly caFile: string;
  /** For 127.0.0.1, as a server and as a client. */
  readonly certFile: string;
  readonly keyFile: string;
}

export function createCertificates(): Certificates {
  const cwd = temporaryFolder();
  for (const words of ["ca create", "cert create --node n"]) {
    const ran = Bun.spawnSync([KONSUL, "tls", ...words.split(" ")], { cwd });
    if (!ran.success) throw new Error(`konsul tls ${words} failed: ${ran.stderr.toString()}`);
  }
  const caFile = join(cwd, "konsul-ca.pem");
  return {
    ca: readFileSync(caFile, "utf8"),
    caKey: readFileSync(join(cwd, "konsul-ca-key.pem"), "utf8"),
    caFile,
    certFile: join(cwd, "n.pem"),
    keyFile: join(cwd, "n-key.pem"),
  };
}
