import { expect, test } from "bun:test";
import { mountPoints } from "./raft-directory.ts";

test("the kernel's list of mount points is read with its spaces", () => {
  const line = String.raw`36 35 98:0 / /srv/my\040volume\134x rw,noatime master:1 - ext4 /dev/root rw`;
  expect(mountPoints(`${line}\n`)).toContain(String.raw`/srv/my volume\x`);
});
