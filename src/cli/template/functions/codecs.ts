import { createHash, createHmac } from "node:crypto";
import { fromPlain, toJson } from "../formats/json.ts";
import { toToml } from "../formats/toml.ts";
import { fromYaml, toYaml } from "../formats/yaml.ts";
import { fromBytes, toBytes } from "../go-strings.ts";
import { anything, aString, binary, unary, type Functions } from "../signature.ts";
import { Dict } from "../values.ts";

/** Encodings and hashes. */
export const CODECS: Functions = {
  base64Encode: unary(aString, (value) => Buffer.from(toBytes(value)).toString("base64")),
  base64Decode: unary(aString, (value) => decoded(value, /^[A-Za-z\d+/]*={0,2}$/)),
  base64URLEncode: unary(aString, (value) =>
    Buffer.from(toBytes(value)).toString("base64").replaceAll("+", "-").replaceAll("/", "_"),
  ),
  base64URLDecode: unary(aString, (value) => decoded(value, /^[\w-]*={0,2}$/)),
  md5sum: unary(aString, (value) => hash("md5", value)),
  sha256Hex: unary(aString, (value) => hash("sha256", value)),
  hmacSHA256Hex: binary([aString, aString], (message, key) =>
    createHmac("sha256", toBytes(key)).update(toBytes(message)).digest("hex"),
  ),
  parseJSON: unary(aString, (value) => (value === "" ? new Dict([]) : fromPlain(JSON.parse(value)))),
  parseYAML: unary(aString, (value) => (value === "" ? new Dict([]) : fromYaml(value))),
  toJSON: unary(anything, (value) => toJson(value)),
  toJSONPretty: unary(anything, (value) => toJson(value, { indent: "  " })),
  toUnescapedJSON: unary(anything, (value) => toJson(value, { isRaw: true })),
  toUnescapedJSONPretty: unary(anything, (value) => toJson(value, { isRaw: true, indent: "  " })),
  toYAML: unary(anything, toYaml),
  toTOML: unary(anything, toToml),
};

/** @throws TypeError */
export function decoded(value: string, form: RegExp): string {
  // Go ignores newlines.
  const signs = value.replaceAll(/[\r\n]/g, "");
  if (!form.test(signs) || signs.length % 4 !== 0) throw new TypeError("expected base64 with padding");
  return fromBytes(Buffer.from(signs, "base64"));
}

export function hash(algorithm: string, value: string): string {
  return createHash(algorithm).update(toBytes(value)).digest("hex");
}
