import { strToU8, zipSync } from "fflate";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";

type Files = ReadonlyMap<string, string>;

/** Only the user that asked may read a bundle: the log in it names keys and clients. */
const OWNERS = { mode: 0o600 };

/** The archive format for each ending of a file name. */
const ARCHIVES: readonly (readonly [ending: RegExp, pack: (folder: string, files: Files) => Promise<Uint8Array>])[] = [
  [/\.zip$/, async (folder, files) => zipSync(within(folder, files, strToU8))],
  [
    /\.(?:tar\.gz|tgz)$/,
    async (folder, files) => new Bun.Archive(within(folder, files, String), { compress: "gzip" }).bytes(),
  ],
];

/** Writes the files as the archive that the name of `out` asks for, else into a folder. @throws CommandFailed */
export async function writeBundle(out: string, files: Files): Promise<void> {
  const archive = ARCHIVES.find(([ending]) => ending.test(out));
  try {
    if (archive === undefined) {
      mkdirSync(out, { recursive: true });
      for (const [name, body] of files) writeFileSync(join(out, name), body, OWNERS);
      return;
    }
    const [ending, pack] = archive;
    mkdirSync(dirname(out), { recursive: true });
    writeFileSync(out, await pack(basename(out).replace(ending, ""), files), OWNERS);
  } catch (cause) {
    throw new CommandFailed(`Cannot write ${out}: ${messageOf(cause)}. Name another place with --out`);
  }
}

function within<T>(folder: string, files: Files, body: (text: string) => T): Record<string, T> {
  return Object.fromEntries([...files].map(([name, content]) => [`${folder}/${name}`, body(content)]));
}

/** The time of now as a part of a file's name. */
export function fileTimestamp(): string {
  return new Date().toISOString().replaceAll(/[:-]|\.\d+/g, "");
}
