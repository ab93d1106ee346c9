import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, err, ok, type Result } from "../../../base/index.ts";
import type { Formation, FormationStore } from "../../../cluster/index.ts";
import { replaceFile, syncDirectory } from "../../../storage/index.ts";

/**
 * Stores an empty node's promise to join a certain future cluster, in a file because the node has no log yet. Members
 * do not read it. The error is a message for the operator.
 */
export function openFormationFile(dataDir: string, isMember: boolean): Result<FormationStore, string> {
  const file = join(dataDir, "formation.json");
  let kept: Formation | undefined;
  if (!isMember && existsSync(file)) {
    kept = parse(readFileSync(file, "utf8"));
    if (kept === undefined) return err(damaged(file));
  }
  return ok({
    read: () => kept,
    write: (formation) => {
      if (formation === undefined) {
        kept = undefined;
        if (!existsSync(file)) return;
        rmSync(file);
        syncDirectory(file);
      } else {
        mkdirSync(dataDir, { recursive: true, mode: 0o700 });
        replaceFile(file, encodeCheckedRecord({ ...formation }));
        kept = formation;
      }
    },
  });
}

function damaged(file: string): string {
  return (
    `Cannot read ${file}: it is corrupt, and recorded which cluster this node promised to bootstrap. Remove it once the nodes ` +
    "that it was to form a cluster with are all reachable, or when they have formed none"
  );
}

/** For nodes that keep nothing on disk. */
export function createFormationMemory(): FormationStore {
  let kept: Formation | undefined;
  return { read: () => kept, write: (formation) => void (kept = formation) };
}

/** Undefined: the file is corrupt. */
function parse(text: string): Formation | undefined {
  const found = decodeCheckedRecord(text);
  const [id, isOwn, proposer] = [found?.get("id"), found?.get("isOwn"), found?.get("proposer")];
  if (typeof id !== "string" || typeof isOwn !== "boolean") return undefined;
  if (typeof proposer !== "string") return { id, isOwn };
  return found?.get("isExisting") === true ? { id, isOwn, proposer, isExisting: true } : { id, isOwn, proposer };
}
