import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../requires.ts";

/** Whether processes here may have DNS settings of their own. */

test.if(requires("permission to mount"))(
  "names whose DNS servers are silent delay neither other checks nor connections between servers",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "konsul-names-"));
    const settings = join(folder, "resolv.conf");
    writeFileSync(settings, "nameserver 127.0.0.153\n");
    const child = Bun.spawn(
      ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', settings].concat(
        process.execPath,
        join(import.meta.dir, "hanging-names-child.ts"),
        settings,
      ),
      { stderr: "inherit" },
    );
    const said = await child.stdout.text();
    rmSync(folder, { recursive: true });
    expect(said.split("\n")).toEqual(["hosts file: passing", "other server: reached", "new DNS server: passing", ""]);
  },
);
