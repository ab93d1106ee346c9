import { isUtf8 } from "node:buffer";
import { ApiError } from "../errors.ts";

const KEY_BYTES_MAX = 1024;

/** The very key that is stored. @throws ApiError invalid_key */
export function checkKey(key: Uint8Array): Uint8Array {
  if (key.length === 0) throw new ApiError("invalid_key", "The key is empty: a key has 1 to 1024 bytes");
  return checkPrefix(key);
}

/** The runtime puts this character in place of bytes that are not UTF-8, which would turn different keys into one. */
const REPLACEMENT = Buffer.from("\uFFFD");

/** For writes only: a key that is there already can be read and deleted. @throws ApiError invalid_key */
export function checkWrittenKey(key: Uint8Array, bytesMax: number): Uint8Array {
  if (key.length > bytesMax)
    throw new ApiError("invalid_key", `The key has ${key.length} bytes, where limits.max_key_bytes allows ${bytesMax}`);
  if (key.includes(0xef) && Buffer.from(key).includes(REPLACEMENT)) {
    throw new ApiError(
      "invalid_key",
      "The key holds U+FFFD, which stands for bytes that are no UTF-8: percent-encode what you mean",
    );
  }
  return key;
}

/** A prefix may be empty, the rest as a key. @throws ApiError invalid_key */
export function checkPrefix(prefix: Uint8Array): Uint8Array {
  if (prefix.length > KEY_BYTES_MAX) {
    throw new ApiError("invalid_key", `The key has ${prefix.length} bytes: a key has 1 to ${KEY_BYTES_MAX}`);
  }
  if (prefix.includes(0)) throw new ApiError("invalid_key", "The key holds a NUL byte");
  if (!isUtf8(prefix)) throw new ApiError("invalid_key", "The key is not UTF-8");
  return prefix;
}

const PERCENT = 0x25;

/** Converts a key of plain ASCII characters, as most are. Undefined: the key needs the slower functions. */
export function asciiKey(raw: string): Uint8Array | undefined {
  if (raw.length === 0 || raw.length > KEY_BYTES_MAX) return undefined;
  const key = new Uint8Array(raw.length);
  for (let at = 0; at < raw.length; at += 1) {
    const code = raw.charCodeAt(at);
    if (code === 0 || code > 0x7f || code === PERCENT) return undefined;
    key[at] = code;
  }
  return key;
}
