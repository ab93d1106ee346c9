import { MAGIC, TAGS } from "../../src/app/backup/backup-format.ts";
import { until } from "../until.ts";

/** Waits until the leader has stored that the cluster has three voters. Only a backup shows the stored row. */
export async function untilSizeIsStored(url: string) {
  await until("the size is stored", async () => {
    const response = await fetch(`${url}/snapshot`);
    return response.ok && stateIn(Buffer.from(await response.arrayBuffer())).includes('"voters":3');
  });
}

function stateIn(backup: Buffer) {
  const parts = [];
  for (let at = MAGIC.length; at < backup.length; at += 5 + backup.readUInt32LE(at + 1)) {
    const payload = backup.subarray(at + 5, at + 5 + backup.readUInt32LE(at + 1));
    if (backup[at] === TAGS.data) parts.push(Bun.zstdDecompressSync(payload));
  }
  return Buffer.concat(parts);
}
