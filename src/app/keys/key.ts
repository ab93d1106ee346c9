import { keyBytes } from "../../base/index.ts";
import { COMMAND_LIMITS } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";

/** The default of `limits.max_key_bytes`, which is also its maximum. */
const SETTING_DEFAULT = 1024;
/** `etcd`: the most that fits into a request to etcd's JSON gateway, which takes more than gRPC does. */
const VALUE_BYTES = { default: 512 * 1024, etcd: 3 * 1024 * 1024 } as const;

/** The bytes of a key or prefix in its text form. @throws ApiError invalid_key */
export function keyOfText(text: string): Uint8Array {
  if (text.includes("\0")) throw new ApiError("invalid_key", "The key has a NUL byte: write it as U+FFFD and 00");
  if (!text.isWellFormed()) throw new ApiError("invalid_key", "The key has a lone surrogate");
  return keyBytes(text);
}

/** A key that any API may have stored. @throws ApiError invalid_key */
export function checkKey(key: Uint8Array): Uint8Array {
  if (key.length === 0) throw new ApiError("invalid_key", "The key is empty");
  return checkPrefix(key);
}

/** A prefix may be empty, the rest as a key. @throws ApiError invalid_key */
export function checkPrefix(prefix: Uint8Array): Uint8Array {
  const bytesMax = COMMAND_LIMITS.keyBytesMax;
  if (prefix.length <= bytesMax) return prefix;
  throw new ApiError("invalid_key", `The key has ${prefix.length} bytes, where at most ${bytesMax} are allowed`);
}

/** For writes only: a key that is there already can be read and deleted. @throws ApiError */
export function checkWrittenKey(key: Uint8Array, bytesMax: number): Uint8Array {
  if (key.length > bytesMax)
    throw new ApiError("invalid_key", `The key has ${key.length} bytes, where limits.max_key_bytes allows ${bytesMax}`);
  return key;
}

/**
 * The limit in transactions, and in the APIs of Consul and etcd. Vault and Cilium store long keys. So it is that of the
 * log, and `limits.max_key_bytes` applies only where it was lowered.
 */
export function longKeyBytesMax(configured = SETTING_DEFAULT): number {
  return configured < SETTING_DEFAULT ? configured : COMMAND_LIMITS.keyBytesMax;
}

/**
 * The largest value that any API stores. etcd's clients rely on etcd's limit for a whole request, so
 * `limits.max_value_bytes` applies only where it was lowered.
 */
export function largeValueBytesMax({ limits }: Pick<Context, "limits">): number {
  return limits.valueBytesMax < VALUE_BYTES.default ? limits.valueBytesMax : VALUE_BYTES.etcd;
}

const PERCENT = 0x25;

/** Converts a key of plain ASCII characters, as most are. Undefined: the key needs the slower functions. */
export function asciiKey(raw: string): Uint8Array | undefined {
  if (raw.length === 0 || raw.length > COMMAND_LIMITS.keyBytesMax) return undefined;
  const key = new Uint8Array(raw.length);
  for (let at = 0; at < raw.length; at += 1) {
    const code = raw.charCodeAt(at);
    if (code === 0 || code > 0x7f || code === PERCENT) return undefined;
    key[at] = code;
  }
  return key;
}
