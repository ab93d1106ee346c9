import { longKeyBytesMax } from "../../app/index.ts";
import { ConsulError } from "./consul-error.ts";

/** `configured`: `limits.max_key_bytes`, where it applies. @throws ConsulError 413 */
export function checkKeySize(key: Uint8Array, configured?: number): Uint8Array {
  const bytesMax = longKeyBytesMax(configured);
  if (key.length <= bytesMax) return key;
  throw new ConsulError(413, `Key name is too large (${key.length} bytes), max size: ${bytesMax} bytes.`);
}
