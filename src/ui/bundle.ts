import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Bundles the page for browsers. The files by name, compressed with gzip, in base64. Called as a macro: `bun build`
 * puts the result into the executable, and a run from source makes it when `index.ts` is loaded.
 */
export function bundleUi(): Readonly<Record<string, string>> {
  const folder = mkdtempSync(join(tmpdir(), "konsul-page-"));
  try {
    const built = Bun.spawnSync(
      [
        process.execPath,
        "build",
        join(import.meta.dir, "page.html"),
        "--outdir",
        folder,
        "--target=browser",
        "--minify",
        "--splitting",
        "--public-path=/ui/",
        "--define",
        'process.env.NODE_ENV="production"',
      ],
      { stdout: "ignore", stderr: "pipe" },
    );
    if (!built.success) throw new Error(`The page cannot be built: ${built.stderr.toString()}`);
    return Object.fromEntries(
      readdirSync(folder).map((name) => [
        name,
        Buffer.from(Bun.gzipSync(readFileSync(join(folder, name)), { level: 9 })).toString("base64"),
      ]),
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
