import { format, memberKeyFormat } from "../../base/index.ts";

const { decode, encode, list, record, text, u32, u53, versioned, whole } = format;

const pairSeq = record({ key: memberKeyFormat, boot: text(), seq: u53 });

/** The number of transactions that a process of this pair has acknowledged to be on its disk. */
export type PairSeq = format.ValueOf<typeof pairSeq>;

export const pairSeqsFormat = list(pairSeq, 10_000, u32);

const check = versioned(1, "a check entry", whole(pairSeqsFormat));

/** The data of a `check` entry. */
export function encodeCheck(seqs: readonly PairSeq[]): Uint8Array {
  return encode(check, seqs);
}

/** @throws MalformedBytes */
export function decodeCheck(bytes: Uint8Array): readonly PairSeq[] {
  return decode(check, bytes);
}
