import { Spool } from "../../../storage/index.ts";
import type { NodeStart } from "../../start-options.ts";

export function createSpool({ config, isDev, memory }: NodeStart): Spool {
  const disk = isDev ? undefined : { directory: config.dataDir, reserveBytes: config.limits.diskReserveBytes };
  return new Spool(disk, () => memory.isNearlyFull);
}
