// Builds the executable for every target, and its packages: bun scripts/release.ts [TARGET…]
// For each target: the plain executable, an archive, an npm package; for Linux with glibc a Debian package, too.
// The target `linux-x64-aot` is only an archive. The target `client` is the npm package of the TypeScript client.
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildExecutable, commitOf, versionOf } from "./executable.ts";
import { packClient } from "./pack-client.ts";
import { packArchive, packDebian, packNpm, type Built } from "./packages.ts";
import { LICENCES_FILE, thirdPartyLicences } from "./third-party-licences.ts";

interface Target {
  /** As in the file's name. */
  readonly name: string;
  /** Bun's name of it. */
  readonly bun: Bun.Build.CompileTarget;
  /** Package that holds Bun's executable for it, and where. */
  readonly holder: string;
  readonly file: string;
  /** Node's names of the OS and CPU, as npm expects them. */
  readonly os: string;
  readonly cpu: string;
  /** As npm names it. */
  readonly libc?: string;
  /** Debian's name of the architecture, if there is a Debian package. */
  readonly debian?: string;
}

const X64 = { cpu: "x64" };
const ARM64 = { cpu: "arm64" };
const LINUX = { os: "linux", libc: "glibc", file: "bin/bun" };
const MUSL = { ...LINUX, libc: "musl" };
const DARWIN = { os: "darwin", file: "bin/bun" };
const TARGETS: readonly Target[] = [
  { name: "linux-x64", bun: "bun-linux-x64", holder: "@oven/bun-linux-x64", ...LINUX, ...X64, debian: "amd64" },
  {
    name: "linux-arm64",
    bun: "bun-linux-arm64",
    holder: "@oven/bun-linux-aarch64",
    ...LINUX,
    ...ARM64,
    debian: "arm64",
  },
  { name: "linux-x64-musl", bun: "bun-linux-x64-musl", holder: "@oven/bun-linux-x64-musl", ...MUSL, ...X64 },
  { name: "linux-arm64-musl", bun: "bun-linux-arm64-musl", holder: "@oven/bun-linux-aarch64-musl", ...MUSL, ...ARM64 },
  { name: "darwin-arm64", bun: "bun-darwin-arm64", holder: "@oven/bun-darwin-aarch64", ...DARWIN, ...ARM64 },
  // Not darwin-x64: Bun leaves the runtime's signature in that executable, where it is invalid.
  {
    name: "windows-x64",
    bun: "bun-windows-x64",
    holder: "@oven/bun-windows-x64",
    os: "win32",
    file: "bin/bun.exe",
    ...X64,
  },
];

const AOT = "linux-x64-aot";
/** The ahead-of-time compiler builds only for its own platform. */
const NAMES = [
  ...TARGETS.map(({ name }) => name),
  ...(process.platform === "linux" && process.arch === "x64" ? [AOT] : []),
  "client",
];

const root = join(import.meta.dir, "..");
const cache = join(root, ".cache", `targets-${Bun.version}`);

function run(command: readonly string[], cwd: string): void {
  const ran = Bun.spawnSync([...command], { cwd, stdout: "ignore", stderr: "inherit" });
  if (!ran.success) throw new Error(`${command.slice(0, 3).join(" ")} failed`);
}

/** Bun's executables come as packages; the lock of the project stays as it is. */
function fetchRuntimes(targets: readonly Target[]): void {
  if (targets.every(({ holder, file }) => existsSync(join(cache, "node_modules", holder, file)))) return;
  mkdirSync(cache, { recursive: true });
  const dependencies = Object.fromEntries(targets.map(({ holder }) => [holder, Bun.version]));
  writeFileSync(join(cache, "package.json"), JSON.stringify({ private: true, dependencies }));
  run([process.execPath, "install", "--no-save", "--cpu=*", "--os=*"], cache);
}

const wanted = process.argv.length > 2 ? process.argv.slice(2) : NAMES;
if (wanted.some((name) => !NAMES.includes(name))) {
  process.stderr.write(`release: no such target; there are ${NAMES.join(", ")}\n`);
  process.exit(2);
}
const targets = TARGETS.filter(({ name }) => wanted.includes(name));
fetchRuntimes(targets);
const folder = join(root, "dist", "release");
mkdirSync(folder, { recursive: true });
const commit = commitOf(root);
const version = versionOf(root);
const sums: string[] = [];

function note(made: string): void {
  sums.push(`${new Bun.CryptoHasher("sha256").update(readFileSync(join(folder, made))).digest("hex")}  ${made}`);
  process.stdout.write(`${made}\n`);
}

if (wanted.includes("client")) note(packClient(root, folder));
if (targets.length > 0) {
  copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  note("LICENSE");
  writeFileSync(join(folder, LICENCES_FILE), thirdPartyLicences(root));
  note(LICENCES_FILE);
}
for (const target of targets) {
  const { name, os } = target;
  const file = `konsul-${version}-${name}${os === "win32" ? ".exe" : ""}`;
  const runtime = join(cache, "node_modules", target.holder, target.file);
  const outfile = join(folder, file);
  await buildExecutable({ root, outfile, version, commit, target: { name: target.bun, bun: runtime } });
  const built: Built = { root, folder, executable: outfile, version, ...target };
  for (const made of [file, packArchive(built), packNpm(built), packDebian(built)]) {
    if (made !== undefined) note(made);
  }
}
if (wanted.includes(AOT)) {
  const executable = join(root, "dist", "konsul-aot");
  await buildExecutable({ root, outfile: executable, version, commit, aot: { explains: false } });
  note(packArchive({ root, folder, executable, version, name: AOT, ...LINUX, ...X64 }));
}
writeFileSync(join(folder, "SHA256SUMS"), `${sums.join("\n")}\n`);
