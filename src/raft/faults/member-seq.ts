import { format, memberKeyFormat } from "../../base/index.ts";

const { decode, encode, list, record, text, u32, u53, versioned, whole } = format;

const memberSeq = record({ key: memberKeyFormat, boot: text(), seq: u53 });

/** The number of transactions that a process of this pair has acknowledged to be on its disk. */
export type MemberSeq = format.ValueOf<typeof memberSeq>;

export const memberSeqsFormat = list(memberSeq, 10_000, u32);

const check = versioned(1, "a check entry", whole(memberSeqsFormat));

/** The data of a `check` entry. */
export function encodeCheck(seqs: readonly MemberSeq[]): Uint8Array {
  return encode(check, seqs);
}

/** @throws MalformedBytes */
export function decodeCheck(bytes: Uint8Array): readonly MemberSeq[] {
  return decode(check, bytes);
}
