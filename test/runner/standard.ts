// The standard level runs the same tests on every machine, so they see little of the machine.
import { mkdirSync, renameSync, symlinkSync } from "node:fs";
import { join } from "node:path";

/** Every Linux installation has these. */
const PROGRAMS = [
  "basename bash cat chmod cp cut date dirname echo env false find grep gzip head ln ls mkdir mkfifo mktemp mv",
  "nice printf readlink rm sed seq sh sleep sort tail tar touch tr true wc yes",
].flatMap((line) => line.split(" "));
/** The variables that direct a test run. Those of the user, such as a proxy or a cluster's address, are left out. */
const VARIABLES = /^(?:CI|TMPDIR|FUZZ_\w+|BUN_JSC_\w+|KONSUL_(?:BIN|LONG|LATE_FOLLOWERS))$/;

type Variables = Readonly<Record<string, string | undefined>>;

/** The environment of the standard level's tests: an empty home directory, and only Bun and `PROGRAMS` on the PATH. */
export function standardEnvironment(root: string, env: Variables): Variables {
  const home = join(root, ".cache", "standard-home");
  const bin = join(root, ".cache", "standard-bin");
  for (const directory of [home, bin]) mkdirSync(directory, { recursive: true });
  for (const name of ["bun", ...PROGRAMS]) {
    const program = name === "bun" ? process.execPath : Bun.which(name);
    if (program === null) throw new Error(`The tests need the program ${name}, which is not on the PATH`);
    // Replaced atomically, as other parts are running.
    const link = join(bin, `${name}.${crypto.randomUUID()}`);
    symlinkSync(program, link);
    renameSync(link, join(bin, name));
  }
  const kept = Object.entries(env).filter(([name]) => VARIABLES.test(name));
  return { ...Object.fromEntries(kept), HOME: home, PATH: bin };
}
