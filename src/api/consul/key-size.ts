import { COMMAND_LIMITS } from "../../fsm/index.ts";
import { ConsulError } from "./consul-error.ts";

/** The default of `limits.max_key_bytes`, which is also its maximum. */
const SETTING_DEFAULT = 1024;

/**
 * Consul has no limit, and Vault stores long keys. So the limit is that of the log, and `limits.max_key_bytes`, if it is
 * given as `configured`, applies only where it was lowered. @throws ConsulError 413
 */
export function checkKeySize(key: Uint8Array, configured = SETTING_DEFAULT): Uint8Array {
  const bytesMax = configured < SETTING_DEFAULT ? configured : COMMAND_LIMITS.keyBytesMax;
  if (key.length <= bytesMax) return key;
  throw new ConsulError(413, `Key name is too large (${key.length} bytes), max size: ${bytesMax} bytes.`);
}
