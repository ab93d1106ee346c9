import { format, fromUtf8 } from "../../base/index.ts";
import type { AclIdentity, AclQueries, CopiedRow } from "../../fsm/index.ts";
import { packRows, unpackRows } from "./packed-rows.ts";

const { bytes, decode, encode, flag, record } = format;

const rightsFormat = record({ isKnown: flag, rows: bytes() });

/** The rows that determine the permissions of one token. */
export interface AclState {
  /** False: there is no such token. */
  readonly isKnown: boolean;
  readonly rows: readonly CopiedRow[];
}

/** By the hash of its secret; empty: the anonymous one. */
function identify(acl: AclQueries, secretHash: Uint8Array): AclIdentity | undefined {
  return secretHash.length === 0 ? acl.anonymous() : acl.identify(fromUtf8(secretHash));
}

export function isKnownToken(acl: AclQueries, secretHash: Uint8Array): boolean {
  return identify(acl, secretHash) !== undefined;
}

/** The server's response to a request for this token. */
export function aclStateFor(acl: AclQueries, secretHash: Uint8Array): Uint8Array {
  const identity = identify(acl, secretHash);
  const rows = identity === undefined ? [] : acl.rowsFor(identity.accessor);
  return encode(rightsFormat, { isKnown: identity !== undefined, rows: packRows(rows) });
}

/** @throws MalformedBytes */
export function readAclState(answer: Uint8Array): AclState {
  const { isKnown, rows } = decode(rightsFormat, answer);
  return { isKnown, rows: unpackRows(rows) };
}
