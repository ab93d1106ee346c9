// The projects of the manual's sections for Go, Python and Java, each in a directory of the cache.
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { GO_FLAGS } from "../../conformance/etcd/go-client.ts";
import { unmet, type Requirement } from "../../requires.ts";
import { testedBlock } from "../runbooks/pages.ts";

const CACHE = join(import.meta.dir, "../../../.cache/languages");

export interface Project {
  /** Also begins the names of its blocks. */
  readonly name: string;
  readonly toolchain: readonly string[];
  /** Downloads the library. It sees only the `manifests`, so a mistake in the program cannot cause a skip. */
  readonly install: string;
  readonly manifests: readonly string[];
  readonly sources: readonly string[];
  readonly build?: string;
}

export const blockOf = (language: string, name: string): string =>
  testedBlock("reference/clients.md", `${language}:${name}`);

export const GO: Project = {
  name: "go",
  toolchain: ["go"],
  install: blockOf("go", "install"),
  manifests: [],
  sources: ["main.go"],
  build: blockOf("go", "build"),
};

export const PYTHON: Project = {
  name: "python",
  toolchain: ["python3"],
  install: blockOf("python", "install"),
  manifests: [],
  sources: ["web.py"],
};

export const JAVA: Project = {
  name: "java",
  toolchain: ["javac", "mvn"],
  // Maven downloads as it builds, also without sources.
  install: `${blockOf("java", "build")} -Dspring-boot.repackage.skip`,
  manifests: ["pom.xml"],
  sources: ["src/main/resources/application.yaml", "src/main/java/example/Web.java"],
  build: blockOf("java", "build"),
};

/** What a test of the project requires. Downloads the library, unless the cache has it. */
export async function requirementsOf(project: Project): Promise<readonly Requirement[]> {
  if (unmet(...project.toolchain).length > 0) return project.toolchain;
  return [[`the library of the sample program in ${project.name}`, await install(project)]];
}

/** Returns the directory with the program. @throws Error with the compiler's output */
export async function build(project: Project): Promise<string> {
  write(project, project.sources);
  const failure = await run(project, project.build ?? "");
  if (failure !== undefined) throw new Error(`Cannot build the sample program in ${project.name}:\n${failure}`);
  return directoryOf(project);
}

/** Whether the library is there. */
async function install(project: Project): Promise<boolean> {
  const directory = directoryOf(project);
  const stamp = join(directory, "installed");
  if (existsSync(stamp)) return true;
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  write(project, project.manifests);
  const failure = await run(project, project.install);
  if (failure === undefined) writeFileSync(stamp, "");
  else console.log(`NOTE: cannot download the library for ${project.name}: ${failure.slice(-500)}`);
  return failure === undefined;
}

function directoryOf(project: Project): string {
  const inputs = [project.install, ...project.manifests.map((path) => blockOf(project.name, path))];
  return join(CACHE, `${project.name}-${Bun.hash(inputs.join("\n")).toString(36)}`);
}

function write(project: Project, paths: readonly string[]): void {
  for (const path of paths) {
    const file = join(directoryOf(project), path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${blockOf(project.name, path)}\n`);
  }
}

/** The output of a script that failed. Undefined: it succeeded. */
async function run(project: Project, script: string): Promise<string | undefined> {
  // With the flags of the other Go programs, their compiled packages are reused. Maven ends before more JIT pays off.
  const env = { ...process.env, GOFLAGS: GO_FLAGS.join(" "), JAVA_TOOL_OPTIONS: "-XX:TieredStopAtLevel=1" };
  const child = Bun.spawn(["sh", "-ec", `exec 2>&1\n${script}`], { cwd: directoryOf(project), env });
  const [output, code] = await Promise.all([child.stdout.text(), child.exited]);
  return code === 0 ? undefined : output;
}

// scripts/test downloads the libraries before the tests begin, as a first download can outlast a test.
if (import.meta.main) await Promise.all([GO, PYTHON, JAVA].map(requirementsOf));
