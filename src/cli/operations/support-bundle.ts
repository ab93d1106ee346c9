import { strToU8, zipSync } from "fflate";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";

type Files = ReadonlyMap<string, string>;

/** Only the owner may read a bundle, because its log names keys and clients. */
const OWNER_ONLY = { mode: 0o600 };

/** The archive format for each file extension. */
const ARCHIVES: readonly (readonly [
  extension: RegExp,
  pack: (directory: string, files: Files) => Promise<Uint8Array>,
])[] = [
  [/\.zip$/, async (directory, files) => zipSync(within(directory, files, strToU8))],
  [
    /\.(?:tar\.gz|tgz)$/,
    async (directory, files) => new Bun.Archive(within(directory, files, String), { compress: "gzip" }).bytes(),
  ],
];

/**
 * Writes the files as the archive that the extension of `out` implies, or else into a directory. @throws CommandFailed
 */
export async function writeBundle(out: string, files: Files): Promise<void> {
  const archive = ARCHIVES.find(([extension]) => extension.test(out));
  try {
    if (archive === undefined) {
      mkdirSync(out, { recursive: true });
      for (const [name, body] of files) writeFileSync(join(out, name), body, OWNER_ONLY);
      return;
    }
    const [extension, pack] = archive;
    mkdirSync(dirname(out), { recursive: true });
    writeFileSync(out, await pack(basename(out).replace(extension, ""), files), OWNER_ONLY);
  } catch (cause) {
    throw new CommandFailed(`Cannot write ${out}: ${messageOf(cause)}. Choose another path with --out`);
  }
}

function within<T>(directory: string, files: Files, body: (text: string) => T): Record<string, T> {
  return Object.fromEntries([...files].map(([name, content]) => [`${directory}/${name}`, body(content)]));
}

/** The current time, for a file name. */
export function fileTimestamp(): string {
  return new Date().toISOString().replaceAll(/[:-]|\.\d+/g, "");
}
