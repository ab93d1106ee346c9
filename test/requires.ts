// The one way in which a test declares what it needs of the machine.
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { whyNoNamespaces } from "./e2e/network.ts";
import { SickDisk } from "./e2e/sick-disk.ts";
import { Island } from "./storage/island.ts";

const ROOT = join(import.meta.dir, "..");
const PTRACE_SCOPE = "/proc/sys/kernel/yama/ptrace_scope";

/** A name in `CHECKS`, the name of a program on the PATH, or a description and whether it is met. */
export type Requirement = string | readonly [description: string, isMet: boolean];

const isRoot = (): boolean => process.getuid?.() === 0;
const succeeds = (...command: string[]): boolean =>
  Bun.which(command[0]) !== null && Bun.spawnSync(command, { stdout: "ignore", stderr: "ignore" }).success;

const CHECKS: Readonly<Record<string, () => boolean>> = {
  root: isRoot,
  linux: () => process.platform === "linux",
  // Root in a container usually may not.
  "permission to mount": () => isRoot() && succeeds("unshare", "--mount", "true"),
  "loop devices": () => Island.isPossible(),
  "sick disks": () => SickDisk.isPossible(),
  "network namespaces": () => whyNoNamespaces() === undefined,
  // To attach to a process that is no child.
  ptrace: () => isRoot() || !existsSync(PTRACE_SCOPE) || readFileSync(PTRACE_SCOPE, "utf8").trim() === "0",
  "--long": () => process.env["KONSUL_LONG"] === "1",
};

const results = new Map<string, boolean>();

/** The requirements that this machine does not meet. */
export function unmet(...requirements: readonly Requirement[]): string[] {
  return requirements.flatMap((requirement) => {
    if (typeof requirement !== "string") return requirement[1] ? [] : [requirement[0]];
    if (!results.has(requirement)) results.set(requirement, CHECKS[requirement]?.() ?? Bun.which(requirement) !== null);
    return results.get(requirement) ? [] : [requirement];
  });
}

/**
 * Whether all requirements are met. If not, prints a line with the caller's place, which `scripts/test` shows.
 *
 *     test.if(requires("root", "strace"))("a failed sync stops the node", async () => { … });
 */
export function requires(...requirements: readonly Requirement[]): boolean {
  const missing = unmet(...requirements);
  if (missing.length > 0) console.log(`SKIP: ${callerPlace()} requires ${missing.join(", ")}`);
  return missing.length === 0;
}

function callerPlace(): string {
  const places = [...(new Error().stack ?? "").matchAll(/(?:\(|at )(\/.+\.tsx?):(\d+)/g)];
  const caller = places.find(([, file]) => file.endsWith(".test.ts")) ?? places.at(-1);
  return caller === undefined ? "a test" : `${relative(ROOT, caller[1])}:${caller[2]}`;
}
