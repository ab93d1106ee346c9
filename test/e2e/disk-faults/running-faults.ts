import { rmSync } from "node:fs";
import { join } from "node:path";
import { untilLogged } from "../../until.ts";
import type { FaultyCluster } from "./faulty-cluster.ts";
import { fillUp, type DiskPlace } from "./places.ts";
import { injectIntoSyncs } from "./tracer.ts";

export interface Target {
  readonly cluster: FaultyCluster;
  readonly place: DiskPlace;
  readonly at: number;
}

/** A fault in the disk of a running node. */
export interface RunningFault {
  readonly name: string;
  readonly needs: "nothing" | "strace" | "small-disk" | "device";
  /** Causes the fault. Returns the operator's remedy. */
  readonly make: (target: Target) => Promise<() => Promise<void>>;
  /** The node copies its data from the others again. False: no promise was broken, or the disk is replaced. */
  readonly isResynced: boolean;
  /** Before it goes down, the node tells the others that its acknowledgements do not count. */
  readonly isConfessed: boolean;
}

/** A node's message after a failure of its disk. */
export const BROKEN = "because its disk lost or corrupted synced data";

const nothing = async (): Promise<void> => undefined;

export const RUNNING_FAULTS: readonly RunningFault[] = [
  {
    name: "a folder removed under the running node",
    needs: "nothing",
    make: async ({ cluster, at }) => {
      rmSync(join(cluster.folderOf(at), "raft"), { recursive: true });
      return nothing;
    },
    isResynced: true,
    isConfessed: true,
  },
  {
    name: "an error that is injected into one sync",
    needs: "strace",
    make: async ({ cluster, at }) => injectIntoSyncs(cluster.nodeAt(at), "error=EIO:when=1", "present"),
    isResynced: true,
    isConfessed: true,
  },
  {
    name: "syncs that take 200 ms longer",
    needs: "strace",
    make: async ({ cluster, at }) => injectIntoSyncs(cluster.nodeAt(at), "delay_enter=200000"),
    isResynced: false,
    isConfessed: false,
  },
  {
    name: "a full disk",
    needs: "small-disk",
    make: async ({ place }) => {
      const ballast = join(place.path, "ballast");
      fillUp(ballast);
      return async () => rmSync(ballast);
    },
    isResynced: false,
    isConfessed: false,
  },
  {
    name: "a sync that fails in the kernel",
    needs: "device",
    make: async ({ cluster, place, at }) => {
      place.starve?.();
      // Blocks that are allocated already can still be written for a while, as when the log begins anew at the front of
      // its file.
      await untilLogged(cluster.nodeAt(at), BROKEN);
      return async () => {
        // The operator replaces this disk by an empty one.
        await cluster.nodeAt(at).end("SIGKILL");
        await place.replace?.();
        await cluster.start(at);
      };
    },
    isResynced: false,
    isConfessed: true,
  },
  {
    name: "a power cut",
    needs: "device",
    make: async ({ cluster, place, at }) => {
      // The process must end with the power. If it lived on, it would see errors and rightly report a failed disk.
      const ended = cluster.nodeAt(at).end("SIGKILL");
      place.cut?.();
      await ended;
      return async () => {
        place.mountAgain?.();
        await cluster.start(at);
      };
    },
    isResynced: false,
    isConfessed: false,
  },
];
