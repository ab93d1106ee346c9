import { generateKey } from "../../backup/index.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { writeNewFiles } from "../new-files.ts";
import { printResult } from "../terminal/output.ts";

export async function keygen(args: ParsedArgs): Promise<number> {
  const [path = ""] = args.positionals;
  if (path === "-" || path === "")
    throw new UsageError("The key is a secret, so it is only written to a file: name one");
  writeNewFiles([{ path, text: `${await generateKey()}\n`, mode: 0o600 }], "Choose another name");
  const note = `Wrote ${path}. Set backup.key_file to it on every server, and keep a copy elsewhere: without it, no backup can be restored`;
  return printResult(args, { key_file: path }, { note });
}
