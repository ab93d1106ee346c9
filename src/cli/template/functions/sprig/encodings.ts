import { posix } from "node:path";
import { fromBytes, runesOf, toBytes } from "../../go-strings.ts";
import { aMap, aString, binary, unary, type Functions } from "../../signature.ts";
import { Dict } from "../../values.ts";
import { decoded } from "../codecs.ts";

const PATHS: Functions = {
  base: unary(aString, (path) => (path === "" ? "." : posix.basename(path) || "/")),
  dir: unary(aString, (path) =>
    posix.normalize(path.slice(0, path.lastIndexOf("/") + 1) || ".").replace(/(?<=.)\/$/, ""),
  ),
  clean: unary(aString, (path) => posix.normalize(path).replace(/(?<=.)\/$/, "")),
  ext: unary(aString, (path) => /\.[^./]*$/.exec(path)?.[0] ?? ""),
  isAbs: unary(aString, (path) => path.startsWith("/")),
};

/** Paths, URLs and encodings. */
export const SPRIG_ENCODINGS: Functions = {
  ...PATHS,
  ...Object.fromEntries(
    Object.entries(PATHS).map(([name, work]) => [`os${name.charAt(0).toUpperCase()}${name.slice(1)}`, work]),
  ),
  b64enc: unary(aString, (value) => Buffer.from(toBytes(value)).toString("base64")),
  b64dec: unary(aString, (value) => decoded(value, /^[A-Za-z\d+/]*={0,2}$/)),
  b32enc: unary(aString, toBase32),
  b32dec: unary(aString, fromBase32),
  adler32sum: unary(aString, (value) => {
    let [a, b] = [1, 0];
    for (const byte of toBytes(value)) {
      a = (a + byte) % 65_521;
      b = (b + a) % 65_521;
    }
    return String(b * 65_536 + a);
  }),
  urlParse: unary(aString, parsedUrl),
  urlJoin: unary(aMap, joinedUrl),
  semverCompare: binary([aString, aString], (range, version) => {
    if (/!|\d-[\da-z]/i.test(range))
      throw new TypeError(`"${range}": "!=" and versions such as 1.0.0-beta are not supported`);
    if (!/^v?\d+(?:\.\d+){0,2}(?:[-+][\w.+-]+)?$/.test(version)) throw new TypeError(`"${version}" is not a version`);
    const whole = version
      .replace(/^v/, "")
      .replace(/^\d+(?=$|[-+])/, "$&.0")
      .replace(/^\d+\.\d+(?=$|[-+])/, "$&.0");
    return Bun.semver.satisfies(whole, range.replaceAll(",", " "));
  }),
};

const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

function toBase32(value: string): string {
  const bits = [...toBytes(value)].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  const signs = (bits.match(/.{1,5}/g) ?? []).map((part) => BASE32[Number.parseInt(part.padEnd(5, "0"), 2)] ?? "");
  return signs.join("").padEnd(Math.ceil(signs.length / 8) * 8, "=");
}

function fromBase32(value: string): string {
  if (value.length % 8 !== 0 || !/^[A-Z2-7]*=*$/.test(value)) throw new TypeError("expected base32 with padding");
  const bits = runesOf(value.replace(/=+$/, ""))
    .map((sign) => BASE32.indexOf(sign).toString(2).padStart(5, "0"))
    .join("");
  return fromBytes(Uint8Array.from(bits.match(/.{8}/g) ?? [], (byte) => Number.parseInt(byte, 2)));
}

const URL_PARTS =
  /^(?:(?<scheme>[a-z][a-z\d+.-]*):)?(?:\/\/(?:(?<userinfo>[^/?#@]*)@)?(?<host>[^/?#]*))?(?<path>[^?#]*)(?:\?(?<query>[^#]*))?(?:#(?<fragment>.*))?$/is;

function parsedUrl(value: string): Dict {
  const {
    scheme = "",
    userinfo = "",
    host = "",
    path = "",
    query = "",
    fragment = "",
  } = URL_PARTS.exec(value)?.groups ?? {};
  const isOpaque = scheme !== "" && host === "" && path !== "" && !path.startsWith("/");
  return new Dict(
    Object.entries({
      scheme: scheme.toLowerCase(),
      host,
      hostname: host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1"),
      path: isOpaque ? "" : decodeURIComponent(path),
      query,
      opaque: isOpaque ? path : "",
      fragment: decodeURIComponent(fragment),
      userinfo,
    }),
  );
}

function joinedUrl(parts: Dict): string {
  const part = (name: string, before: string, behind = ""): string => {
    const value = aString(parts.entries.get(name) ?? "");
    return value === "" ? "" : before + value + behind;
  };
  const host = part("userinfo", "", "@") + part("host", "");
  const path = part("opaque", "") || part("path", "");
  const isApart = host !== "" && path !== "" && !path.startsWith("/");
  return `${part("scheme", "", ":")}${host === "" ? "" : `//${host}`}${isApart ? "/" : ""}${encodeURI(path)}${part("query", "?")}${part("fragment", "#")}`;
}
