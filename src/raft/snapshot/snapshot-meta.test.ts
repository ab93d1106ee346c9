import { expect, test } from "bun:test";
import { format, MalformedBytes } from "../../base/index.ts";
import type { Membership } from "../membership/membership.ts";
import { decodeCheck, encodeCheck } from "../faults/member-seq.ts";
import { snapshotMetaFormat, type SnapshotMeta } from "./snapshot-meta.ts";

const key = "a~00000000000000a1";
const member = {
  id: "a",
  incarnation: "00000000000000a1",
  name: "näme",
  address: "127.0.0.1:7000",
  httpAddress: "",
  zone: "z",
  version: "0.1.0",
  commandVersion: 7,
  nonVoter: false,
  admitted: 5,
  publicKey: "ff",
};
const membership: Membership = {
  voters: [key],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  members: new Map([[key, member]]),
  clusterVersion: 2,
};
const seqs = [{ key, boot: "00000000000000b1", seq: 77 }];
const meta: SnapshotMeta = {
  id: "s1",
  clusterId: "0123456789abcdef0123456789abcdef",
  epoch: { counter: 2 ** 40, random: "0a0b0c0d" },
  index: 9,
  term: 2,
  chain: 0xdeadbeef,
  time: 1234,
  membership,
  membershipIndex: 1,
  seqs,
  sizeBytes: 5,
  sha256: "aa",
  stateHash: "bb",
  hashVersion: 1,
  format: 1,
  origin: "received",
};

const META =
  "01020000007331200000003031323334353637383961626364656630313233343536373839616263646566000000000001000008000000306130623063306409000000000000000200000000000000efbeadded20400000000000064000000010002000000010000000101000000611000000030303030303030303030303030306131050000006ec3a46d650e0000003132372e302e302e313a3730303000000000010000007a05000000302e312e300700000000050000000000000002000000666601000000000000000100000012000000617e3030303030303030303030303030613110000000303030303030303030303030303062314d000000000000000500000000000000020000006161020000006262010000000100000001";
const CHECK =
  "010100000012000000617e3030303030303030303030303030613110000000303030303030303030303030303062314d00000000000000";

test("the description of a snapshot has the bytes of release 0.1.0", () => {
  const bytes = format.encode(snapshotMetaFormat, meta);
  expect(Buffer.from(bytes).toString("hex")).toBe(META);
  expect(format.decode(snapshotMetaFormat, bytes)).toEqual(meta);
  for (let size = 0; size < bytes.length; size += 1) {
    expect(() => format.decode(snapshotMetaFormat, bytes.slice(0, size))).toThrow(MalformedBytes);
  }
});

test("a check entry has the bytes of release 0.1.0", () => {
  const bytes = encodeCheck(seqs);
  expect(Buffer.from(bytes).toString("hex")).toBe(CHECK);
  expect(decodeCheck(bytes)).toEqual(seqs);
  expect(() => decodeCheck(Uint8Array.of(...bytes, 0))).toThrow(MalformedBytes);
  expect(() => decodeCheck(Uint8Array.of(2, ...bytes.slice(1)))).toThrow("version 2");
});
