import { readFileSync } from "node:fs";
import { join } from "node:path";
import { bundleUi } from "../src/ui/bundle.ts";

export interface ExecutableOptions {
  readonly root: string;
  readonly outfile: string;
  readonly version: string;
  readonly commit: string;
  /** For another machine: Bun's name of it, and the Bun executable of that machine. */
  readonly target?: { readonly name: Bun.Build.CompileTarget; readonly bun: string };
  /** Compiles ahead of time, which works only for this machine. */
  readonly aot?: { readonly explains: boolean };
}

/** Recorded by `record-order.ts`, most important first. */
export const ORDER_FILES = [
  "scripts/order/command.txt",
  "scripts/order/client.txt",
  "scripts/order/server.txt",
] as const;

/** `scripts/README.md` gives the reason for each option. @throws AggregateError with the compiler's errors */
export async function buildExecutable(options: ExecutableOptions): Promise<void> {
  const { root, outfile, version, commit, aot } = options;
  const workers = [...new Bun.Glob("src/**/*.worker.ts").scanSync({ cwd: root })].toSorted((a, b) => (a < b ? -1 : 1));
  const { logs } = await Bun.build({
    entrypoints: ["src/main.ts", ...workers].map((path) => join(root, path)),
    format: "esm",
    minify: { syntax: true, whitespace: true },
    ...(aot === undefined ? { splitting: true, bytecode: true } : {}),
    define: {
      "process.env.NODE_ENV": '"production"',
      KONSUL_VERSION: JSON.stringify(version),
      KONSUL_COMMIT: JSON.stringify(commit),
      KONSUL_IS_AOT: String(aot !== undefined),
      KONSUL_UI_FILES: JSON.stringify(bundleUi()),
    },
    compile: { outfile, autoloadDotenv: false, autoloadBunfig: false, ...compilerOptions(options) },
  });
  for (const { level, message, position } of logs) {
    const place = position === null ? "" : `${position.file}:${position.line}: `;
    if (level === "verbose") await Bun.write(Bun.stdout, `${message}\n`);
    else process.stderr.write(`${level}: ${place}${message}\n`);
  }
}

function compilerOptions({ root, target, aot }: ExecutableOptions): Bun.CompileBuildOptions {
  if (aot !== undefined) return { aot: true, explain: aot.explains && "json" };
  return {
    bytecodeOrder: ORDER_FILES.map((file) => join(root, file)),
    jitPolicy: 8,
    ...(target === undefined ? {} : { target: target.name, executablePath: target.bun }),
  };
}

/** What `package.json` says. */
export function versionOf(root: string): string {
  const described: unknown = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  if (typeof described === "object" && described !== null && "version" in described) return String(described.version);
  throw new Error("package.json names no version");
}

/** The commit that is built; `unknown` outside of a checkout, and where there is no git. */
export function commitOf(root: string): string {
  if (Bun.which("git") === null) return "unknown";
  const git = Bun.spawnSync(["git", "rev-parse", "--short", "HEAD"], { cwd: root, stderr: "ignore" });
  return git.success ? git.stdout.toString().trim() : "unknown";
}
