// What the result of a test depends on, as a hash. When in doubt, an input counts: a wrong guess only repeats a test.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import type { Environment } from "./job.ts";
import { TIMINGS } from "./timings.ts";

const TEST_FILE = /\.test\.tsx?$/;
const MANUAL_FILE = /^docs\/|\.md$/;
/** Messages of the product name pages of the manual, but only test code reads them. */
const TEST_CODE = /^(?:test|scripts)\/|\/testing\/|\.test\.tsx?$/;
/** Where `scripts/test` installs them. */
const INSTALLED = ["minio", "seaweedfs", "terraform", "consul"].map((name) => `.cache/${name}/bin`);
const VARIABLE_PREFIX = /^(?:KONSUL|FUZZ|BUN|MIMALLOC)_/;

/** What test code says, without its comments, when it reads more than the shared inputs. */
const READS = {
  manual: /\.md\b|["'`/]docs["'`/]/,
  allTests: /Glob\([^)]*\.test\./,
  module: /(?<=["'`}])[\w./-]+\.tsx?\b/g,
  lastCommit: /"git", "clone"/,
  variable: /(?<=process\.env(?:\.|\["))\w+/g,
};

/** Test code imports one of these to start an agent in its process, the executable, or a browser. */
const STARTS_AGENTS = /from "(?:[./]*(?:src\/agent\/start-agent|(?:test\/)?executable)\.ts|playwright[^"]*)"/;

interface Module {
  readonly code: string;
  /** The test code that the module names, to import, run or read it. */
  readonly uses: readonly string[];
}

/** The inputs of all tests, as the files of the repository are at construction. */
export class Inputs {
  readonly #environment: Pick<Environment, "root" | "env">;
  /** The hash of each file that git does not ignore, by its path. */
  readonly #files: ReadonlyMap<string, string>;
  readonly #modules = new Map<string, Module>();
  readonly #groups: Readonly<Record<"shared" | "manual" | "allTests" | "lastCommit", string>>;

  /** Undefined outside of a git checkout. */
  static read(environment: Pick<Environment, "root" | "env">): Inputs | undefined {
    const paths = git(environment.root, "ls-files", "-z", "--cached", "--others", "--exclude-standard");
    return paths === undefined || paths.length === 0 ? undefined : new Inputs(environment, paths);
  }

  private constructor(environment: Pick<Environment, "root" | "env">, paths: readonly string[]) {
    const { root, env } = environment;
    this.#environment = environment;
    this.#files = new Map(paths.toSorted().map((path) => [path, hashOfFile(join(root, path))]));
    const where = (is: (path: string) => boolean): unknown => [...this.#files].filter(([path]) => is(path));
    this.#groups = {
      shared: hashOf([
        where((path) => isForAll(path) && !MANUAL_FILE.test(path)),
        // Tests are skipped without root, or without a program.
        process.getuid?.(),
        programsIn([...(env["PATH"] ?? "").split(delimiter), ...INSTALLED.map((path) => join(root, path))]),
      ]),
      // The manual names files, which must exist.
      manual: hashOf([
        where((path) => MANUAL_FILE.test(path)),
        [...this.#files].filter(([, hash]) => hash !== "").map(([path]) => path),
      ]),
      allTests: hashOf(where((path) => TEST_FILE.test(path))),
      lastCommit: hashOf(git(root, "ls-tree", "-rz", "HEAD")?.filter((line) => isForAll(line.replace(/^.*?\t/, "")))),
    };
  }

  /** The hash of the inputs of these test files or programs. */
  hashOf(entries: readonly string[]): string {
    const paths = this.#withUsed(entries);
    const code = [...paths].map((path) => this.#moduleAt(path).code).join("\n");
    const tests = [...paths].filter((path) => TEST_FILE.test(path));
    const named = new Set(code.match(READS.variable));
    // The programs on the PATH count, and not its spelling.
    const variables = Object.entries(this.#environment.env).filter(
      ([name, value]) => value !== undefined && name !== "PATH" && (VARIABLE_PREFIX.test(name) || named.has(name)),
    );
    return hashOf([
      this.#groups.shared,
      tests.map((path) => [path, this.#files.get(path)]),
      variables.map((pair) => pair.join("=")).toSorted(),
      (["manual", "allTests", "lastCommit"] as const).map((group) => READS[group].test(code) && this.#groups[group]),
    ]);
  }

  /** The test files that start agents or a browser, and are new or changed since the newest of these commits. Undefined: git lacks one. */
  changedAgentTests(commits: readonly string[]): readonly string[] | undefined {
    const { root } = this.#environment;
    const [newest] = git(root, "log", "-z", "--no-walk", "--format=%H", ...commits, "--") ?? [];
    if (newest === undefined) return undefined;
    const changed = git(root, "diff", "-z", "--name-only", "--diff-filter=d", newest, "--") ?? [];
    const untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard") ?? [];
    const startsAgents = (test: string): boolean =>
      [...this.#withUsed([test])].some((path) => STARTS_AGENTS.test(this.#moduleAt(path).code));
    return [...changed, ...untracked].filter((path) => TEST_FILE.test(path) && startsAgents(path));
  }

  #withUsed(entries: readonly string[]): ReadonlySet<string> {
    const paths = new Set(entries);
    for (const path of paths) for (const used of this.#moduleAt(path).uses) paths.add(used);
    return paths;
  }

  #moduleAt(path: string): Module {
    return this.#modules.getOrInsertComputed(path, () => {
      const code = codeOf(join(this.#environment.root, path));
      const named = (code.match(READS.module) ?? []).flatMap((name) => [join(dirname(path), name), join(name)]);
      return { code, uses: named.filter((used) => TEST_CODE.test(used) && this.#files.has(used)) };
    });
  }
}

/** The timings only decide the order of the files. */
function isForAll(path: string): boolean {
  return !TEST_FILE.test(path) && path !== TIMINGS;
}

const TRANSPILER = new Bun.Transpiler({ deadCodeElimination: false });

/** Without comments. A file that is missing or does not parse fails its test, so it needs no other inputs. */
function codeOf(file: string): string {
  try {
    return TRANSPILER.transformSync(readFileSync(file, "utf8"), file.endsWith("x") ? "tsx" : "ts");
  } catch {
    return "";
  }
}

/** The fields of the output, which NUL separates. Undefined: there is no git or no checkout. */
function git(root: string, ...words: readonly string[]): string[] | undefined {
  if (Bun.which("git") === null) return undefined;
  const { success, stdout } = Bun.spawnSync(["git", ...words], { cwd: root, stderr: "ignore" });
  return success ? stdout.toString().split("\0").slice(0, -1) : undefined;
}

function programsIn(directories: readonly string[]): readonly string[] {
  const existing = directories.filter(
    (directory) => statSync(directory, { throwIfNoEntry: false })?.isDirectory() === true,
  );
  return [...new Set(existing.flatMap((directory) => readdirSync(directory)))].toSorted();
}

/** Of the content, and of whether it is executable. Empty for a file that was deleted. */
function hashOfFile(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true ? `${stats.mode & 0o100} ${Bun.hash(readFileSync(path))}` : "";
}

function hashOf(value: unknown): string {
  return createHash("sha256")
    .update(JSON.stringify([value]))
    .digest("base64url");
}
