import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RaftNode } from "../../node/index.ts";

/** The last known peer addresses of the other members. A node that has lost its data asks there. */
export function readKnownPeers(dataDir: string): readonly string[] {
  try {
    const found: unknown = JSON.parse(readFileSync(fileIn(dataDir), "utf8"));
    return Array.isArray(found) ? found.filter((one): one is string => typeof one === "string" && one !== "") : [];
  } catch {
    // The file is optional: without it, the node uses the join addresses.
    return [];
  }
}

/** Rewrites the file after every membership change. It is not synced, since an old version is good enough. */
export function keepKnownPeers(dataDir: string, node: RaftNode): void {
  let written = "";
  const write = (): void => {
    const { core, self } = node.status();
    const others = [...core.membership.members].filter(([key]) => key !== self).map(([, { address }]) => address);
    const text = `${JSON.stringify(others.filter((address) => address !== "").toSorted())}\n`;
    if (text === written) return;
    try {
      writeFileSync(`${fileIn(dataDir)}.new`, text, { mode: 0o600 });
      renameSync(`${fileIn(dataDir)}.new`, fileIn(dataDir));
      written = text;
    } catch {
      // For example a full disk. The next change retries.
    }
  };
  node.observe({
    onObservation: ({ kind }) => {
      if (kind === "membership") write();
    },
  });
  write();
}

function fileIn(dataDir: string): string {
  return join(dataDir, "known-peers.json");
}
