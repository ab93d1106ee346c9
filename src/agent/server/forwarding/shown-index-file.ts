import { join } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, inTime, messageOf } from "../../../base/index.ts";
import { MirroredFile, readAtStart } from "../../../disk/index.ts";
import type { Replica } from "../../../replica/index.ts";
import type { StartOptions } from "../../start-options.ts";

/** A stop waits at most this long for the file, as the disk may hang. */
const WRITE_MS_MAX = 1000;

/**
 * Carries the index that a server has shown through the leader over a graceful stop, so that it serves nothing older
 * after its restart. Reads the file now, and returns the function that stores it.
 */
export function keepShownIndex(
  { config, clock, logger, isDev }: Pick<StartOptions, "config" | "clock" | "logger" | "isDev">,
  replica: Pick<Replica, "lag" | "isOlderThanShown">,
  lineage: string,
): () => Promise<void> {
  const path = isDev ? undefined : join(config.dataDir, "shown.json");
  const warn = (reason: string): void =>
    logger.warn("Cannot keep the index that this server has shown: without a leader, it may serve an older state", {
      reason,
    });
  const text = path === undefined ? undefined : read(path, warn);
  const found = text === undefined ? undefined : decodeCheckedRecord(text);
  if (text !== undefined && found === undefined) warn(`${path} is damaged`);
  // The indexes of another lineage may never be reached.
  if (found?.get("lineage") === lineage) {
    replica.lag.noteShown(Number(found.get("stateIndex")));
    replica.lag.noteShownEntry(Number(found.get("logIndex")));
  }
  // It is not synced, because syncs that hang are a common reason for being behind.
  const file = new MirroredFile(path, { warn, initial: { text } });
  return async () => {
    file.set(replica.isOlderThanShown() ? encodeCheckedRecord({ lineage, ...replica.lag.shown }) : undefined);
    await inTime(clock, clock.now() + WRITE_MS_MAX, file.settle(), undefined);
  };
}

function read(path: string, warn: (reason: string) => void): string | undefined {
  try {
    return readAtStart(path);
  } catch (cause) {
    warn(messageOf(cause));
    return undefined;
  }
}
