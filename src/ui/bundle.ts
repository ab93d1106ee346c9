import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Bundles the web UI. Returns the files by name, gzipped and base64-encoded. The build embeds the
 * result in the executable, and a run from source bundles when `index.ts` is loaded.
 */
export function bundleUi(): Readonly<Record<string, string>> {
  const directory = mkdtempSync(join(tmpdir(), "konsul-page-"));
  try {
    const built = Bun.spawnSync(
      [
        process.execPath,
        "build",
        join(import.meta.dir, "page.html"),
        "--outdir",
        directory,
        "--target=browser",
        "--minify",
        "--splitting",
        "--public-path=/ui/",
        "--define",
        'process.env.NODE_ENV="production"',
      ],
      { stdout: "ignore", stderr: "pipe" },
    );
    if (!built.success) throw new Error(`The web UI cannot be built: ${built.stderr.toString()}`);
    return Object.fromEntries(
      readdirSync(directory).map((name) => [
        name,
        Buffer.from(Bun.gzipSync(readFileSync(join(directory, name)), { library: "libdeflate", level: 12 })).toString(
          "base64",
        ),
      ]),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
