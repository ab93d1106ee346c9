import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../test/requires.ts";
import { raftDirectoryError } from "./raft-directory.ts";

test.if(requires("permission to mount"))(
  "a volume on the same disk as the folder above it is a mount point, too",
  () => {
    const data = mkdtempSync(join(tmpdir(), "konsul-mount-"));
    const [raft, volume] = [join(data, "raft"), join(data, "a volume")];
    for (const folder of [raft, volume]) mkdirSync(folder);
    expect(raftDirectoryError(raft, data)).toBeUndefined();
    const ask = `console.log((await import(${JSON.stringify(join(import.meta.dir, "raft-directory.ts"))})).raftDirectoryError(${JSON.stringify(raft)}, ${JSON.stringify(data)}))`;
    const script = 'mount --bind "$0" "$1" && exec "$2" -e "$3"';
    const found = (): string =>
      Bun.spawnSync(["unshare", "--mount", "sh", "-c", script, volume, raft, process.execPath, ask]).stdout.toString();
    expect(found()).toContain(`use ${join(raft, "raft")}\n`);
    // Data that an earlier release stored there opens.
    writeFileSync(join(volume, "raft.db"), "");
    expect(found()).toBe("undefined\n");
    rmSync(data, { recursive: true });
  },
);
