import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Runs a program of this directory on a host of its own, which has only loopback addresses and these files in /etc.
 * The program gets `input` as JSON in its argument, and prints its result as JSON.
 */
export async function runOnOwnHost(program: string, files: Readonly<Record<string, string>>, input: unknown) {
  const folder = mkdtempSync(join(tmpdir(), "konsul-etc-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const script =
    'ip link set lo up; for file in "$0"/*; do to=/etc/${file##*/}; [ ! -e $to ] || mount --bind $file $to || exit; done; exec "$@"';
  const command = [process.execPath, join(import.meta.dir, program), JSON.stringify(input)];
  const child = Bun.spawn(["unshare", "--mount", "--net", "sh", "-c", script, folder, ...command], {
    stderr: "inherit",
  });
  try {
    return await child.stdout.json();
  } finally {
    rmSync(folder, { recursive: true });
  }
}
