import { join } from "node:path";
import { MirroredFile, readCall } from "../../../disk/index.ts";
import type { RaftNode } from "../../../node/index.ts";

/** The last known peer addresses of the other members. A node that has lost its data asks there. */
export function readKnownPeers(dataDir: string): readonly string[] {
  try {
    const found: unknown = JSON.parse(new TextDecoder().decode(readCall("readFile", fileIn(dataDir))));
    return Array.isArray(found) ? found.filter((one): one is string => typeof one === "string" && one !== "") : [];
  } catch {
    // The file is optional: without it, the node uses the join addresses.
    return [];
  }
}

/** Rewrites the file after every membership change. It is not synced, since an old version is good enough. */
export function keepKnownPeers(dataDir: string, node: RaftNode): MirroredFile {
  // After a failure, such as a full disk, the next change retries.
  const file = new MirroredFile(fileIn(dataDir), { warn: () => undefined });
  const write = (): void => {
    const { core, self } = node.status();
    const others = [...core.membership.members].filter(([key]) => key !== self).map(([, { address }]) => address);
    const text = `${JSON.stringify(others.filter((address) => address !== "").toSorted())}\n`;
    file.set(text);
  };
  node.observe({
    onObservation: ({ kind }) => {
      if (kind === "membership") write();
    },
  });
  write();
  return file;
}

function fileIn(dataDir: string): string {
  return join(dataDir, "known-peers.json");
}
