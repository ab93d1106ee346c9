import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { COMMANDS } from "../src/cli/commands.ts";
import { completionScript } from "../src/cli/completion.ts";
import { manPage, upgradeManPage } from "./man-page.ts";
import { openApiDocument } from "./openapi.ts";
import { LICENCES_FILE, thirdPartyLicences } from "./third-party-licences.ts";

/** An executable for one target, and where its packages go. */
export interface Built {
  readonly root: string;
  readonly folder: string;
  readonly executable: string;
  readonly version: string;
  /** The target's name in the names of files. */
  readonly name: string;
  readonly os: string;
  readonly cpu: string;
  readonly debian?: string;
  /** The C library that the executable needs, as npm names it. */
  readonly libc?: string;
}

const SYSTEMD_UNITS = ["konsul.service", "konsul-backup.service", "konsul-backup.timer"];
/** The configuration file of the systemd unit. */
const CONFIG_FILE = "konsul.yaml";

/** Lays out files in a temporary directory, packs it with a command, and returns the package's file name. */
function pack(name: string, layOut: (folder: string) => void, command: (folder: string) => readonly string[]): string {
  const folder = mkdtempSync(join(tmpdir(), "konsul-package-"));
  try {
    chmodSync(folder, 0o755);
    layOut(folder);
    const ran = Bun.spawnSync([...command(folder)], { stdout: "ignore", stderr: "inherit" });
    if (!ran.success) throw new Error(`Cannot build ${name}: ${command(folder)[0]} exited with ${ran.exitCode}`);
    return name;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function put(from: string, to: string, mode = 0o644): void {
  mkdirSync(dirname(to), { recursive: true, mode: 0o755 });
  cpSync(from, to);
  chmodSync(to, mode);
}

function write(file: string, text: string | Uint8Array, mode = 0o644): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
  writeFileSync(file, text);
  chmodSync(file, mode);
}

/** A file of both the archives and the Debian package, with its path in each. */
interface Extra {
  readonly archive: string;
  readonly debian: string;
  readonly content: string | Uint8Array;
  readonly mode?: number;
}

function extras(root: string, version: string): readonly Extra[] {
  const copied = (directory: string, patterns: readonly string[]): readonly Extra[] =>
    patterns
      .flatMap((pattern) => [...new Bun.Glob(pattern).scanSync(root)])
      .map((path) => ({ archive: path, debian: `${directory}/${path}`, content: readFileSync(join(root, path)) }));
  const completions = [
    ["bash", "konsul.bash", "bash-completion/completions/konsul"],
    ["zsh", "_konsul", "zsh/vendor-completions/_konsul"],
    ["fish", "konsul.fish", "fish/vendor_completions.d/konsul.fish"],
  ] as const;
  const upgrade = readFileSync(join(root, "scripts", "rolling-upgrade.sh"));
  return [
    { archive: "konsul-rolling-upgrade", debian: "usr/bin/konsul-rolling-upgrade", content: upgrade, mode: 0o755 },
    { archive: "man/konsul.1", debian: "usr/share/man/man1/konsul.1.gz", content: manPage(version) },
    {
      archive: "man/konsul-rolling-upgrade.1",
      debian: "usr/share/man/man1/konsul-rolling-upgrade.1.gz",
      content: upgradeManPage(version, upgrade.toString()),
    },
    ...completions.map(([shell, name, path]) => ({
      archive: `completion/${name}`,
      debian: `usr/share/${path}`,
      content: `${completionScript(shell, COMMANDS)}\n`,
    })),
    { archive: LICENCES_FILE, debian: `usr/share/doc/konsul/${LICENCES_FILE}`, content: thirdPartyLicences(root) },
    { archive: "openapi.json", debian: "usr/share/konsul/openapi.json", content: openApiDocument(version) },
    ...copied("usr/share/konsul", ["monitoring/prometheus/raft-alerts.yaml", "monitoring/grafana/*.json"]),
    ...copied("usr/share/doc/konsul", ["README.md", "CHANGELOG.md", "docs/*", "docs/reference/*"]),
  ];
}

/** A tar with the executable, the licence, the extras and, for Linux, the systemd units and their configuration. */
export function packArchive({ root, folder, executable, version, name, os }: Built): string {
  const top = `konsul-${version}-${name}`;
  const file = `${top}.tar.gz`;
  return pack(
    file,
    (into) => {
      put(executable, join(into, top, os === "win32" ? "konsul.exe" : "konsul"), 0o755);
      put(join(root, "LICENSE"), join(into, top, "LICENSE"));
      for (const { archive, content, mode } of extras(root, version)) write(join(into, top, archive), content, mode);
      for (const one of os === "linux" ? [...SYSTEMD_UNITS, CONFIG_FILE] : [])
        put(join(root, "deploy", "systemd", one), join(into, top, "systemd", one));
    },
    (from) => ["tar", "-C", from, "--owner=0", "--group=0", "-czf", join(folder, file), top],
  );
}

/** A package whose command is the executable itself: `npm install -g FILE` needs nothing else. */
export function packNpm({ root, folder, executable, version, name, os, cpu, libc }: Built): string {
  const file = `konsul-${version}-${name}-npm.tgz`;
  const command = os === "win32" ? "bin/konsul.exe" : "bin/konsul";
  const machine = { os: [os], cpu: [cpu], ...(libc === undefined ? {} : { libc: [libc] }) };
  const manifest = { name: "konsul", version, license: "MIT", ...machine, bin: { konsul: command } };
  return pack(
    file,
    (into) => {
      put(executable, join(into, "package", command), 0o755);
      put(join(root, "LICENSE"), join(into, "package", "LICENSE"));
      write(join(into, "package", LICENCES_FILE), thirdPartyLicences(root));
      write(join(into, "package", "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
    },
    (from) => ["tar", "-C", from, "--owner=0", "--group=0", "-czf", join(folder, file), "package"],
  );
}

/** Undefined if this target has no Debian package, or dpkg-deb is not installed. */
export function packDebian({ root, folder, executable, version, debian }: Built): string | undefined {
  if (debian === undefined) return undefined;
  const file = `konsul_${version}_${debian}.deb`;
  if (Bun.which("dpkg-deb") === null) {
    process.stderr.write(`${file} is skipped: it needs dpkg-deb\n`);
    return undefined;
  }
  const source = join(root, "deploy", "debian");
  const control = readFileSync(join(source, "control"), "utf8");
  // dpkg sorts 1.0.0~rc.1 before 1.0.0, but 1.0.0-rc.1 after it. It reads any hyphen as the start of a Debian revision.
  const debianVersion = version.replaceAll("-", "~");
  return pack(
    file,
    (into) => {
      put(executable, join(into, "usr", "bin", "konsul"), 0o755);
      const docs = join(into, "usr", "share", "doc", "konsul");
      put(join(root, "LICENSE"), join(docs, "copyright"));
      write(join(docs, "changelog.gz"), gzipSync(debianChangelog(debianVersion, control), { level: 9 }));
      for (const { debian: path, content, mode } of extras(root, version))
        write(join(into, path), path.endsWith(".gz") ? gzipSync(content, { level: 9 }) : content, mode);
      const units = join(root, "deploy", "systemd");
      put(join(units, CONFIG_FILE), join(into, "etc", "konsul", CONFIG_FILE));
      for (const unit of SYSTEMD_UNITS) put(join(units, unit), join(into, "lib", "systemd", "system", unit));
      const [kib = ""] = Bun.spawnSync(["du", "--summarize", "--apparent-size", "--block-size=1K", into])
        .stdout.toString()
        .split("\t");
      const fields = { VERSION: debianVersion, ARCHITECTURE: debian, KIB: kib };
      write(
        join(into, "DEBIAN", "control"),
        control.replaceAll(/@([A-Z]+)@/g, (_, name: keyof typeof fields) => fields[name]),
      );
      write(join(into, "DEBIAN", "conffiles"), "/etc/konsul/konsul.yaml\n");
      for (const script of ["preinst", "postinst", "prerm", "postrm"])
        put(join(source, script), join(into, "DEBIAN", script), 0o755);
    },
    // The default level, 9, takes nearly twice the time to save 0.3 %.
    (from) => ["dpkg-deb", "--root-owner-group", "-Zgzip", "-z6", "--build", from, join(folder, file)],
  );
}

/** Debian's tools expect their own format in `changelog.gz`. */
function debianChangelog(version: string, control: string): string {
  const [, maintainer = ""] = /^Maintainer: (.+)$/m.exec(control) ?? [];
  const date = new Date().toUTCString().replace("GMT", "+0000");
  const entry = "See /usr/share/doc/konsul/CHANGELOG.md.";
  return `konsul (${version}) stable; urgency=medium\n\n  * ${entry}\n\n -- ${maintainer}  ${date}\n`;
}
