import { format } from "../../base/index.ts";
import type { CopiedRow } from "../../fsm/index.ts";
import { packRows, unpackRows } from "./packed-rows.ts";

const { bytes, decode, encode, flag, record } = format;

const rightsFormat = record({ isKnown: flag, rows: bytes() });

/** The rows that determine the permissions of one token. */
export interface AclState {
  /** False: there is no such token. */
  readonly isKnown: boolean;
  readonly rows: readonly CopiedRow[];
}

export function encodeAclState({ isKnown, rows }: AclState): Uint8Array {
  return encode(rightsFormat, { isKnown, rows: packRows(rows) });
}

/** @throws MalformedBytes */
export function readAclState(answer: Uint8Array): AclState {
  const { isKnown, rows } = decode(rightsFormat, answer);
  return { isKnown, rows: unpackRows(rows) };
}
