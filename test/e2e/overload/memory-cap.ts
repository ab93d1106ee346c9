import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, temporaryFolder } from "../agent-process.ts";

export interface MemoryCap {
  /** Runs the agent in one of the control groups, the next one at each start. */
  readonly executable: string;
  /** Runs the agent in this one. */
  readonly executableIn: (group: number) => string;
  /** After the agents have ended. */
  readonly remove: () => void;
}

/** Creates so many control groups below that of this process. Undefined: that is not permitted. */
export function createMemoryCap(bytes: number, count: number): MemoryCap | undefined {
  const own = readFileSync("/proc/self/cgroup", "utf8");
  const first = /^\d+:memory:(.*)$/m.exec(own)?.[1];
  const [parent, limit, swap, swapBytes] =
    first === undefined
      ? [join("/sys/fs/cgroup", /^0::(.*)$/m.exec(own)?.[1] ?? ""), "memory.max", "memory.swap.max", 0]
      : [join("/sys/fs/cgroup/memory", first), "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", bytes];
  const groups = Array.from({ length: count }, (_, at) => join(parent, `konsul-overload-${process.pid}-${at}`));
  const remove = (): void => {
    for (const group of groups) if (existsSync(group)) rmdirSync(group);
  };
  try {
    for (const group of groups) {
      mkdirSync(group);
      // Without creating it: the file is missing where the group has no memory controller.
      writeFileSync(join(group, limit), String(bytes), { flag: "r+" });
      if (existsSync(join(group, swap))) writeFileSync(join(group, swap), String(swapBytes));
    }
  } catch {
    remove();
    return undefined;
  }
  const executableIn = (at: number): string => launcher([groups[at]]);
  return { executable: launcher(groups), executableIn, remove };
}

/** A script that runs the agent in the first of these groups that is empty, with its own options of the allocator. */
function launcher(groups: readonly string[]): string {
  const executable = join(temporaryFolder(), "konsul");
  const script = `#!/bin/sh
unset MIMALLOC_PURGE_DELAY MIMALLOC_PURGE_HOLES
for group in ${groups.map((group) => `'${group}'`).join(" ")}; do
  [ -z "$(cat "$group/cgroup.procs")" ] && echo $$ > "$group/cgroup.procs" && exec '${KONSUL}' "$@"
done
exit 1
`;
  writeFileSync(executable, script, { mode: 0o755 });
  return executable;
}
