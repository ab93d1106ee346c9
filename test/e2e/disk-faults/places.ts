import { closeSync, mkdirSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Island } from "../../storage/island.ts";
import { smallDisk, temporaryFolder } from "../agent-process.ts";
import { until } from "../../until.ts";

/** The place of a node's folder, and the faults that its disk can have. */
export interface DiskPlace {
  readonly path: string;
  readonly cut?: () => void;
  readonly mountAgain?: () => void;
  /** From now on no write can reach the device. */
  readonly starve?: () => void;
  readonly replace?: () => Promise<void>;
  readonly remove: () => void;
}

export function plainPlace(): DiskPlace {
  return { path: temporaryFolder(), remove: () => undefined };
}

export function smallPlace(): DiskPlace {
  const path = smallDisk("48m");
  if (path === undefined) throw new Error("the file system could not be mounted");
  return { path, remove: () => undefined };
}

/** An ext4 in a file. The outer file system can be filled up, so that the kernel cannot write back. */
export function devicePlace(): DiskPlace {
  const below = smallDisk("128m");
  if (below === undefined) throw new Error("the file system could not be mounted");
  const island = new Island(below);
  if (!island.create()) throw new Error("the loop device could not be mounted");
  const ballast = join(below, "ballast");
  return {
    path: island.mount,
    cut: () => island.cut(),
    mountAgain: () => {
      if (!island.unmount() || !island.mountAgain()) throw new Error("the loop device could not be mounted again");
    },
    starve: () => {
      fillUp(ballast);
    },
    replace: async () => {
      rmSync(ballast, { force: true });
      // The kernel may release the last open files a moment after the process has ended.
      await until("the disk is unmounted", () => island.unmount());
      rmSync(island.mount, { recursive: true });
      if (!island.create()) throw new Error("the loop device could not be mounted");
      mkdirSync(island.mount, { recursive: true });
    },
    remove: () => island.destroy(),
  };
}

/** Writes a file until there is no room left at all. */
export function fillUp(path: string): void {
  const fd = openSync(path, "w");
  try {
    for (const size of [1 << 20, 4096]) {
      const bytes = new Uint8Array(size).fill(1);
      try {
        while (writeSync(fd, bytes) > 0);
      } catch {
        // No room for a piece of this size: try the next one.
      }
    }
  } finally {
    closeSync(fd);
  }
}
