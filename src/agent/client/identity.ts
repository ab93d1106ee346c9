import { createHmac } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, messageOf } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { mintPeerKey, peerKeyFrom, peerKeyOf, type PeerKey } from "../../transport/index.ts";

const FILE = "machine.json";
const BOOT_ID = "/proc/sys/kernel/random/boot_id";

export interface MachineIdentityOptions {
  readonly config: Pick<Config, "dataDir" | "raft">;
  readonly logger: Pick<Logger, "warn">;
  /** Nothing is written. */
  readonly isDev: boolean;
  /** Empty: the cluster has none. */
  readonly joinToken: string;
}

/**
 * The key that proves which machine this is. It is made once, and kept in the data folder. Where nothing can be kept, it
 * follows from the boot of the machine: so a container that starts again is still the same machine.
 */
export function machineKey({ config, logger, isDev, joinToken }: MachineIdentityOptions): PeerKey {
  const ofBoot = (): PeerKey => keyOfBoot(config.raft.nodeName, joinToken);
  if (isDev) return ofBoot();
  const file = join(config.dataDir, FILE);
  try {
    if (existsSync(file)) {
      const secret = decodeCheckedRecord(readFileSync(file, "utf8"))?.get("secret");
      if (typeof secret === "string") return peerKeyOf(secret);
      logger.warn("This machine is a new one for the cluster: the file with its key is damaged", { file });
    }
    const made = mintPeerKey();
    mkdirSync(config.dataDir, { recursive: true, mode: 0o700 });
    writeFileSync(file, encodeCheckedRecord({ secret: made.secret }), { mode: 0o600 });
    return made;
  } catch (cause) {
    const why = messageOf(cause);
    logger.warn("This machine is a new one for the cluster after its next boot: its key cannot be kept", { file, why });
    return ofBoot();
  }
}

/** The join token is part of it, as every program may read the id of the boot. */
function keyOfBoot(name: string, joinToken: string): PeerKey {
  if (!existsSync(BOOT_ID)) return mintPeerKey();
  const boot = readFileSync(BOOT_ID, "utf8");
  return peerKeyFrom(createHmac("sha256", `konsul ${joinToken}`).update(`machine ${name} ${boot}`).digest());
}
