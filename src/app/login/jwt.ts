import { isObject } from "../../base/index.ts";
import { ApiError } from "../errors.ts";
import { invalidToken } from "./refusals.ts";

export type Claims = Readonly<Record<string, unknown>>;

/** Asymmetric ones only: with HS256, anybody could sign with the public key as the secret. */
export const ALGORITHMS: readonly string[] =
  "RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519".split(" ");

const JWT_BYTES_MAX = 32 * 1024;
const COMPACT = /^([\w-]+)\.([\w-]+)\.[\w-]*$/;

/** A JWT whose signature has not been verified. */
export interface Jwt {
  readonly text: string;
  readonly header: Claims;
  readonly claims: Claims;
}

/** White space around the JWT is ignored, as a file may have it. Messages never quote the text. @throws ApiError */
export function parseJwt(given: string): Jwt {
  const text = given.trim();
  if (text.length > JWT_BYTES_MAX)
    throw new ApiError("too_large", `The bearer token has more than ${JWT_BYTES_MAX} bytes`);
  const jwt = decode(text);
  if (jwt !== undefined) return jwt;
  throw invalidToken(`The bearer token is not a JWT: ${hintFor(text)}`);
}

export function isJwt(text: string): boolean {
  return decode(text) !== undefined;
}

function decode(text: string): Jwt | undefined {
  const [, header, claims] = COMPACT.exec(text)?.map((part, at) => (at === 0 ? undefined : objectIn(part))) ?? [];
  return header === undefined || claims === undefined ? undefined : { text, header, claims };
}

function objectIn(part: string): Claims | undefined {
  return parseClaims(Buffer.from(part, "base64url"));
}

/** Undefined: the bytes are not a JSON object. */
export function parseClaims(bytes: Uint8Array): Claims | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    const parsed: unknown = JSON.parse(text, keepDigits);
    return isObject(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/** Two 64-bit IDs must not be rounded to the same number. */
function keepDigits(_: string, value: unknown, { source = "" }: { readonly source?: string } = {}): unknown {
  return typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? source : value;
}

function hintFor(text: string): string {
  if (text === "") return "it is empty";
  if (/^bearer /i.test(text)) return 'remove "Bearer " from its beginning';
  if (/^["'{]/.test(text)) return "it is in quotes or in JSON; send the JWT alone";
  if (text.startsWith("ZXlK")) return "it is a JWT in base64; decode it first";
  if (/\s/.test(text)) return "it has a space or a line break inside";
  return "a JWT has three parts in base64url, separated by dots, and the first two are JSON objects";
}
