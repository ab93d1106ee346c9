// Runs Kubernetes' own tests of its storage on Konsul, and on the etcd that they bring along: what fails on Konsul alone
// is a difference. Usage: bun test/conformance/kubernetes/run.ts [PATTERN], after bun scripts/build.ts. It takes minutes.
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

const VERSION = "v0.37.4";
const ROOT = join(import.meta.dir, "../../..");
const KONSUL = join(ROOT, "dist/konsul");
const FOLDER = join(ROOT, ".cache/kubernetes");
const TESTS = join(FOLDER, "apiserver/pkg/storage/etcd3");
const PACKAGE = "k8s.io/apiserver/pkg/storage/etcd3";

/** Why they fail on Konsul. */
const KNOWN = new Map([
  ["TestCompactConflict", "counts revisions, which have gaps"],
  ["TestTooLargeResourceVersionErrorForWatchList", "counts revisions, which have gaps"],
]);

function go(...words: readonly string[]): string {
  const environment = { ...process.env, GOFLAGS: "-mod=mod" };
  const { stdout, stderr, success } = Bun.spawnSync(["go", ...words], { cwd: FOLDER, env: environment });
  if (!success) throw new Error(`go ${words[0]} failed: ${stderr.toString().slice(-1000)}`);
  return stdout.toString().trim();
}

/** Changes a text of a file that must be there. */
function change(file: string, text: string, by: string): void {
  const source = readFileSync(file, "utf8");
  if (!source.includes(text)) throw new Error(`${file} has changed: adapt ${import.meta.path}`);
  writeFileSync(file, source.replace(text, by));
}

/** The tests in one executable, which starts the program that `KONSUL` names in place of etcd. */
function build(): string {
  const executable = join(FOLDER, "storage.test");
  mkdirSync(FOLDER, { recursive: true });
  if (!existsSync(TESTS)) {
    writeFileSync(join(FOLDER, "go.mod"), "module tests\n\ngo 1.26.0\n");
    go("get", "-t", `${PACKAGE}@${VERSION}`);
    cpSync(go("list", "-m", "-f", "{{.Dir}}", "k8s.io/apiserver"), join(FOLDER, "apiserver"), { recursive: true });
    go("mod", "edit", "-replace", "k8s.io/apiserver=./apiserver");
    for (const file of readdirSync(join(FOLDER, "apiserver"), { recursive: true, encoding: "utf8" }))
      chmodSync(join(FOLDER, "apiserver", file), 0o755);
    const start = "func RunEtcd(t testing.TB, cfg *embed.Config) *kubernetes.Client {\n";
    const ours = 'if konsul := os.Getenv("KONSUL"); konsul != "" {\n\t\treturn runKonsul(t, konsul)\n\t}\n';
    change(join(TESTS, "testserver/test_server.go"), start, `${start}\t${ours}`);
    // Konsul waits for its disk.
    change(join(TESTS, "compact_test.go"), "100 * waitDelay", "5000 * waitDelay");
  }
  copyFileSync(join(import.meta.dir, "konsul.go"), join(TESTS, "testserver/konsul.go"));
  go("test", "-c", "-o", executable, PACKAGE);
  return executable;
}

/** The names of the tests that failed. */
async function failuresOf(executable: string, konsul: string): Promise<ReadonlySet<string>> {
  const words = [
    executable,
    "-test.v",
    "-test.timeout=1h",
    ...(process.argv[2] ? [`-test.run=${process.argv[2]}`] : []),
  ];
  const tests = Bun.spawn(words, { cwd: TESTS, env: { ...process.env, KONSUL: konsul }, stderr: "ignore" });
  const text = await new Response(tests.stdout).text();
  const outcomes = [...text.matchAll(/^ *--- (PASS|FAIL): (\S+)/gm)];
  if (outcomes.length === 0) throw new Error(`No test has run: ${text.slice(-1000)}`);
  const failed = outcomes.filter(([, outcome]) => outcome === "FAIL").map(([, , name = ""]) => name);
  console.log(
    `${konsul === "" ? "etcd" : "Konsul"}: ${outcomes.length - failed.length} passed, ${failed.length} failed`,
  );
  return new Set(failed);
}

if (Bun.which("go") === null || !existsSync(KONSUL)) {
  console.log("Skipped: this needs Go, Go's modules and dist/konsul");
  process.exit(0);
}
const executable = build();
const [onEtcd, onKonsul] = [await failuresOf(executable, ""), await failuresOf(executable, KONSUL)];
// A test fails with each of its parts.
const own = [...onKonsul].filter(
  (name) => !onEtcd.has(name) && ![...onKonsul].some((one) => one.startsWith(`${name}/`)),
);
for (const name of own) console.log(`${name}: ${KNOWN.get(name) ?? "FAILS ON KONSUL ALONE"}`);
process.exit(own.every((name) => KNOWN.has(name)) ? 0 : 1);
