import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { cpus } from "node:os";
import { dirname, join } from "node:path";
import { ETCD } from "../conformance/etcd/server.ts";
import { KONSUL } from "../e2e/agent-process.ts";
import { say } from "./bench.ts";

const HISTORY = join(import.meta.dir, "../../.cache/bench-history.jsonl");

type Line = Readonly<Record<string, unknown>>;

/** Appends one line to the history and prints the previous ratios, to show regressions. */
export function record(bench: string, figures: Line): void {
  const { length: cores, 0: cpu } = cpus();
  const line = {
    at: new Date().toISOString(),
    bench,
    build: firstLine([KONSUL, "version"]),
    beside: ETCD === null ? undefined : firstLine([ETCD, "--version"]),
    machine: `${cores} × ${cpu?.model ?? "unknown"}`,
    ...figures,
  };
  const before = existsSync(HISTORY) ? lastLike(line, readFileSync(HISTORY, "utf8")) : undefined;
  if (before !== undefined) {
    const [now, then] = [ratiosOf(line), ratiosOf(before)];
    for (const [name, ratio] of now) {
      const old = then.get(name);
      if (old !== undefined) say(`${bench}, ${name}: ${ratio.toFixed(2)}, the time before ${old.toFixed(2)}`);
    }
  }
  mkdirSync(dirname(HISTORY), { recursive: true });
  appendFileSync(HISTORY, `${JSON.stringify(line)}\n`);
}

/** The newest line of the same benchmark with as many keys, in the same configuration. An incomplete line does not count. */
export function lastLike({ bench, keys, configuration }: Line, history: string): Line | undefined {
  for (const text of history.split("\n").toReversed()) {
    const line = parsed(text);
    if (line?.["bench"] === bench && line["keys"] === keys && line["configuration"] === configuration) return line;
  }
  return undefined;
}

function parsed(text: string): Line | undefined {
  try {
    const line: unknown = JSON.parse(text);
    return typeof line === "object" && line !== null ? { ...line } : undefined;
  } catch {
    return undefined;
  }
}

/** The figures of a line that are comparable between machines: ratios between two sides, by their path. */
export function ratiosOf(line: Line, path: readonly string[] = []): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const [name, value] of Object.entries(line)) {
    if (typeof value === "number" && /^(ratio|share|over.*)$/.test(name)) found.set([...path, name].join(", "), value);
    if (typeof value !== "object" || value === null || Array.isArray(value)) continue;
    for (const [inner, ratio] of ratiosOf({ ...value }, [...path, name])) found.set(inner, ratio);
  }
  return found;
}

function firstLine(command: readonly string[]): string | undefined {
  const ran = Bun.spawnSync([...command], { stderr: "ignore" });
  return ran.success ? ran.stdout.toString().split("\n")[0] : undefined;
}
