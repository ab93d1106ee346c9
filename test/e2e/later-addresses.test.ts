import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { KONSUL } from "./agent-process.ts";

test.if(requires("network namespaces", "permission to mount", "ip6tables"))(
  "checks, logins, links and commands reach a name whose earlier addresses are silent or refuse",
  async () => {
    // The agents end with the child, which is the first process of their PID namespace.
    const isolated = ["unshare", "--net", "--mount-proc", "--pid", "--kill-child"];
    await using child = Bun.spawn([...isolated, process.execPath, join(import.meta.dir, "later-addresses-child.ts")], {
      env: { ...process.env, KONSUL_BIN: KONSUL },
      stderr: "inherit",
    });
    const lines = (await child.stdout.text()).trim().split("\n");
    expect(lines.filter((line) => !line.endsWith(": reached"))).toEqual([]);
    expect(await child.exited).toBe(0);
  },
);
