// Programs in Go that the tests run: etcd's own client with the cases in go-client/, and h2spec.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { basename, join, resolve } from "node:path";

const CACHE = join(import.meta.dir, "../../../.cache/go");
/** Without debug information, which takes time to compile. */
export const GO_FLAGS = ["-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags=-w"];

/** Builds the Go module in a directory, relative to this file, unless its sources are unchanged. It needs Go's module proxy once. */
export async function buildGo(directory: string, program = "."): Promise<string> {
  const cwd = resolve(import.meta.dir, directory);
  const sources = readdirSync(cwd).map((name) => readFileSync(join(cwd, name)));
  const executable = join(CACHE, `${basename(cwd)}-${Bun.hash(Buffer.concat(sources)).toString(36)}`);
  if (existsSync(executable)) return executable;
  mkdirSync(CACHE, { recursive: true });
  // Another test file may build it at the same time.
  const own = `${executable}.${crypto.randomUUID()}`;
  const build = Bun.spawn(["go", "build", ...GO_FLAGS, "-o", own, program], { cwd, stderr: "pipe" });
  const [errors, code] = await Promise.all([build.stderr.text(), build.exited]);
  if (code !== 0) throw new Error(`Cannot build ${directory}:\n${errors}`);
  renameSync(own, executable);
  return executable;
}

export async function buildH2spec(): Promise<string> {
  return buildGo("h2spec", "github.com/summerwind/h2spec/cmd/h2spec");
}

/** The flags of go-client/main.go, such as `{ endpoints: url, user: "any:SECRET" }`. */
export type GoFlags = Readonly<Record<string, string | number>>;

/** Runs a case, and returns its result. Tests that call it declare `requires("go")`. */
export async function goCase(name: string, flags: GoFlags) {
  return (await startGoCase(name, flags)).finish();
}

/** For a case that runs while the test acts. `log` is its stderr. `finish` closes its stdin, and returns its result. */
export async function startGoCase(name: string, flags: GoFlags) {
  const words = Object.entries(flags).map(([flag, value]) => `-${flag}=${value}`);
  const child = Bun.spawn([await buildGo("go-client"), ...words, name], { stdin: "pipe", stderr: "pipe" });
  let log = "";
  const logged = (async () => {
    for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) log += text;
  })();
  return {
    log: () => log,
    cpuMicros: () => Number(child.resourceUsage()?.cpuTime.total),
    finish: async () => {
      await child.stdin.end();
      const [result, code] = await Promise.all([child.stdout.text(), child.exited, logged]);
      if (code !== 0) throw new Error(`The case ${name} failed: ${log}`);
      return JSON.parse(result);
    },
  };
}

// scripts/test builds both before the tests begin: a first build can outlast a test, and several files would each run it.
if (import.meta.main && Bun.which("go") !== null) {
  await buildGo("go-client");
  await buildH2spec();
}
