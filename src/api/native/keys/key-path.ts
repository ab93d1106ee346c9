import { ApiError, asciiKey, badRequest, checkKey, keyOfText, type RequestUrl } from "../../../app/index.ts";
import { fromUtf8, isValidUtf8, keyText, urlKey, utf8 } from "../../../base/index.ts";

const KEYS = "/kv/";

/** Whether the path is that of a single key: anything below `/kv/` except `/kv/txn`, which also takes transactions. */
export function isKeyPath(path: string): boolean {
  return path.startsWith(KEYS) && path.length > KEYS.length && path !== "/kv/txn";
}

/** Undoes percent-encoding byte by byte; `+` stays a plus. */
export function percentDecode(raw: string): Uint8Array {
  if (!raw.includes("%")) return utf8(raw);
  const bytes: number[] = [];
  for (let at = 0; at < raw.length; at += 1) {
    const hex = raw.slice(at + 1, at + 3);
    if (raw[at] !== "%") bytes.push(...utf8(raw[at] ?? ""));
    else if (/^[0-9A-Fa-f]{2}$/.test(hex)) {
      bytes.push(Number.parseInt(hex, 16));
      at += 2;
    } else throw new ApiError("invalid_key", `The key has a "%" without two hexadecimal digits after it, at ${at}`);
  }
  return new Uint8Array(bytes);
}

/**
 * Decodes a name from the path. It is strict, because lenient decoding could yield the name of something else.
 * @throws ApiError bad_request
 */
export function decodeName(raw: string): string {
  try {
    return fromUtf8(percentDecode(raw));
  } catch {
    throw badRequest("name", "must be percent-encoded UTF-8");
  }
}

/** The text after `name=`, still percent-encoded, because `URLSearchParams` would replace bytes that are not UTF-8. */
export function rawParameter(url: RequestUrl, name: string): string {
  for (const pair of url.search.slice(1).split("&")) {
    if (pair.startsWith(`${name}=`)) return pair.slice(name.length + 1).replaceAll("+", "%20");
  }
  throw new ApiError("bad_request", `The parameter ${name} is required`, { fields: { field: name } });
}

/** A key as bytes and in its canonical text form. */
export interface NamedKey {
  readonly key: Uint8Array;
  readonly keyText: string;
  /** Its spelling has a U+FFFD that begins no escape, and so may stand for any raw byte. */
  readonly isAmbiguous?: true | undefined;
}

/** Decodes and validates a percent-encoded key. @throws ApiError invalid_key */
export function parseKey(raw: string): NamedKey {
  const plain = asciiKey(raw);
  if (plain !== undefined) return { key: plain, keyText: raw };
  const spelled = percentDecode(raw);
  if (!isValidUtf8(spelled))
    throw new ApiError(
      "invalid_key",
      "The key is not UTF-8: write each such byte as U+FFFD and two hexadecimal digits",
    );
  const text = fromUtf8(spelled);
  const key = checkKey(keyOfText(text));
  return { key, keyText: keyText(key), ...(urlKey(text) !== text && { isAmbiguous: true }) };
}

/** For writes only: a key that is there already can be read and deleted. @throws ApiError invalid_key */
export function rejectAmbiguous({ isAmbiguous }: Pick<NamedKey, "isAmbiguous">): void {
  if (isAmbiguous !== true) return;
  throw new ApiError(
    "invalid_key",
    "The key has a byte that is not UTF-8, or a U+FFFD that begins no escape: write each of its bytes as U+FFFD and two hexadecimal digits",
  );
}
