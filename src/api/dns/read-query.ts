import { copyBytes } from "../../base/index.ts";
import { Malformed, readName, u16 } from "./read-name.ts";
import { RCODE, TYPE, type Name, type Rcode } from "./record-types.ts";

/** A parsed query. */
export interface Query {
  readonly id: number;
  readonly isRecursionDesired: boolean;
  /** The CD flag, which the response echoes. */
  readonly isCheckingDisabled: boolean;
  readonly name: Name;
  readonly type: number;
  /** 1 is IN. The response echoes it. */
  readonly class: number;
  /** Undefined: the client speaks plain DNS, with answers of at most 512 bytes over UDP. */
  readonly edns?: Edns;
}

export interface Edns {
  readonly udpBytesMax: number;
  /** The DO flag, which the response echoes. */
  readonly takesSignatures: boolean;
  /** The option with the client's subnet, as it was sent. */
  readonly subnet?: Uint8Array;
}

/** A message that gets only an error code. */
export interface Unanswerable {
  readonly id: number;
  readonly opcode: number;
  readonly rcode: Rcode;
}

const HEADER_BYTES = 12;
const SUBNET_OPTION = 8;

/** Undefined: the message is a response or a fragment. It gets no response, so that two servers cannot loop. */
export function readQuery(bytes: Uint8Array): Query | Unanswerable | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const id = u16(bytes, 0);
  const flags = u16(bytes, 2);
  if ((flags & 0x8000) !== 0) return undefined;
  const opcode = (flags >> 11) & 15;
  const fail = (rcode: Rcode): Unanswerable => ({ id, opcode, rcode });
  if (opcode !== 0) return fail(RCODE.notImplemented);
  if (u16(bytes, 4) !== 1) return fail(RCODE.formatError);
  try {
    const { name, next } = readName(bytes, HEADER_BYTES);
    const question = { name, type: u16(bytes, next), class: u16(bytes, next + 2) };
    const edns = readEdns(bytes, next + 4);
    if (edns === "unknown version") return fail(RCODE.badVersion);
    return {
      id,
      isRecursionDesired: (flags & 0x0100) !== 0,
      isCheckingDisabled: (flags & 0x0010) !== 0,
      ...question,
      ...(edns === undefined ? {} : { edns }),
    };
  } catch (cause) {
    if (cause instanceof Malformed) return fail(RCODE.formatError);
    throw cause;
  }
}

/** Looks for the OPT record among the records behind the question. @throws Malformed, also if there are two */
function readEdns(bytes: Uint8Array, from: number): Edns | "unknown version" | undefined {
  let at = from;
  let found: Edns | "unknown version" | undefined;
  const count = u16(bytes, 6) + u16(bytes, 8) + u16(bytes, 10);
  for (let seen = 0; seen < count; seen += 1) {
    const { next } = readName(bytes, at);
    const data = next + 10;
    const end = data + u16(bytes, next + 8);
    if (end > bytes.length) throw new Malformed();
    if (u16(bytes, next) === TYPE.opt) {
      if (found !== undefined) throw new Malformed();
      found = bytes[next + 5] === 0 ? readOpt(bytes, next, bytes.subarray(data, end)) : "unknown version";
    }
    at = end;
  }
  return found;
}

/** `at`: the offset after the record's name. @throws Malformed */
function readOpt(bytes: Uint8Array, at: number, options: Uint8Array): Edns {
  const subnet = readSubnet(options);
  const takesSignatures = (u16(bytes, at + 6) & 0x8000) !== 0;
  return { udpBytesMax: u16(bytes, at + 2), takesSignatures, ...(subnet === undefined ? {} : { subnet }) };
}

function readSubnet(options: Uint8Array): Uint8Array | undefined {
  for (let at = 0; at < options.length;) {
    const end = at + 4 + u16(options, at + 2);
    if (end > options.length) throw new Malformed();
    // Family, source prefix, scope prefix, address.
    if (u16(options, at) === SUBNET_OPTION && end - at >= 8) return copyBytes(options, at, end);
    at = end;
  }
  return undefined;
}
