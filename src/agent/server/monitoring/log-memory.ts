import { availableMemoryBytes, memoryFor } from "../../../config/index.ts";
import type { Logger } from "../../../telemetry/index.ts";

/** Before the state is loaded: if that gets the server OOM-killed, this is the last line of its log. */
export function logMemory(
  logger: Pick<Logger, "info" | "warn">,
  memoryBytes: number,
  stateBytesMax: number,
  detectedBytes = availableMemoryBytes(0),
): void {
  const fields = { memory_bytes: memoryBytes, max_state_bytes: stateBytesMax };
  if (memoryBytes > detectedBytes)
    logger.warn("limits.memory_bytes exceeds the memory of this host, container or systemd unit", {
      ...fields,
      advice: `set it to at most ${Math.floor(detectedBytes / 2 ** 20)} MiB, or to 0`,
    });
  const neededBytes = memoryFor(stateBytesMax);
  if (neededBytes <= memoryBytes) return logger.info("Loading the state", fields);
  logger.warn("This server has too little memory for a state of limits.max_state_bytes", {
    ...fields,
    advice: `give it ${Math.ceil(neededBytes / 2 ** 20)} MiB${memoryFor(2 ** 20) <= memoryBytes ? ", or lower the limit" : ""}`,
  });
}
