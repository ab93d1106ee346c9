// The test files that `--stress` takes by default.
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const TEST_FILE = /\.test\.tsx?$/;
const TEST_CODE = /^(?:test|scripts)\/|\/testing\//;
const RELATIVE_IMPORT = /(?<=(?:from|import) ")\.[\w./-]+\.tsx?(?=")/g;
/** Test code imports one of these to start an agent in its process, the executable, or a browser. */
const STARTS_AGENTS = /from "(?:[./]*(?:src\/agent\/start-agent|(?:test\/)?executable)\.ts|playwright[^"]*)"/;

/** The test files that start agents or a browser, and are new or changed since the newest of these commits. Undefined: git lacks one. */
export function changedAgentTests(root: string, commits: readonly string[]): readonly string[] | undefined {
  const [newest] = git(root, "log", "-z", "--no-walk", "--format=%H", ...commits, "--");
  if (newest === undefined) return undefined;
  const changed = git(root, "diff", "-z", "--name-only", "--diff-filter=d", newest, "--");
  const untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard");
  return [...changed, ...untracked].filter((path) => TEST_FILE.test(path) && startsAgents(root, path));
}

function startsAgents(root: string, test: string): boolean {
  const paths = new Set([test]);
  for (const path of paths) {
    const code = readFileSync(join(root, path), "utf8");
    if (STARTS_AGENTS.test(code)) return true;
    const imported = (code.match(RELATIVE_IMPORT) ?? []).map((name) => join(dirname(path), name));
    for (const file of imported) if (TEST_CODE.test(file) && existsSync(join(root, file))) paths.add(file);
  }
  return false;
}

/** The fields of the output, which NUL separates. There are none without git or a checkout. */
function git(root: string, ...words: readonly string[]): readonly string[] {
  if (Bun.which("git") === null) return [];
  const { success, stdout } = Bun.spawnSync(["git", ...words], { cwd: root, stderr: "ignore" });
  return success ? stdout.toString().split("\0").slice(0, -1) : [];
}
