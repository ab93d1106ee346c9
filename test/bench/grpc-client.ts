import { existsSync } from "node:fs";
import { join } from "node:path";
import type { GoFlags } from "../conformance/etcd/go-client.ts";
import { tracked } from "../e2e/agent-process.ts";
import { say } from "./bench.ts";
import type { Load } from "./wrk.ts";

const SOURCE = join(import.meta.dir, "grpc-load");
const EXECUTABLE = join(import.meta.dir, "..", "..", ".cache", "grpc-load");

/** Builds the load generator for gRPC. Undefined, with a message: Go or etcd's client is missing. */
export function buildGrpcClient(): string | undefined {
  if (Bun.which("go") === null) {
    say("grpc: SKIPPED, there is no Go to build the gRPC client");
    return undefined;
  }
  const built = Bun.spawnSync(["go", "build", "-o", EXECUTABLE, "."], { cwd: SOURCE, stderr: "pipe" });
  if (built.success && existsSync(EXECUTABLE)) return EXECUTABLE;
  say(`grpc: SKIPPED, Go cannot build the gRPC client: ${built.stderr.toString().trim()}`);
  return undefined;
}

/** A load on etcd over gRPC. Eight clients share the connections, which suits etcd best. */
export async function grpcLoad(
  executable: string,
  target: GoFlags,
  {
    clients,
    seconds,
    read = false,
    watches = 0,
  }: { readonly clients: number; readonly seconds: number; readonly read?: boolean; readonly watches?: number },
): Promise<Load> {
  const child = tracked(
    Bun.spawn(
      [
        executable,
        ...Object.entries(target).map(([flag, value]) => `-${flag}=${value}`),
        `-clients=${clients}`,
        `-connections=${Math.max(1, clients / 8)}`,
        `-seconds=${seconds}`,
        `-read=${read}`,
        `-watches=${watches}`,
      ],
      { stdout: "pipe", stderr: "inherit" },
    ),
  );
  const text = await new Response(child.stdout).text();
  if ((await child.exited) !== 0) throw new Error(`The gRPC load on ${target["endpoints"]} failed`);
  const load: Omit<Load, "cpuMicros"> = JSON.parse(text);
  return { ...load, cpuMicros: Number(child.resourceUsage()?.cpuTime.total ?? NaN) };
}
