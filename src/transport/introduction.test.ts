import { expect, test } from "bun:test";
import { format, MalformedBytes } from "../base/index.ts";
import { introductionFormat, type Introduction } from "./introduction.ts";

const said: Introduction = {
  protocolMin: 1,
  protocolMax: 1,
  purpose: "ask",
  clusterId: "",
  epoch: { counter: 2 ** 40, random: "0a0b0c0d" },
  id: "a",
  name: "näme",
  incarnation: "00000000000000a1",
  boot: "00000000000000b1",
  to: "a~00000000000000a1",
  seq: 9,
  version: "0.1.0",
  commandVersion: 1,
  address: "a:1",
  publicKey: "ff",
  nonce: new Uint8Array(32).fill(5),
};

const GOLDEN =
  "01000100020000000000000000000100000800000030613062306330640100000061050000006ec3a46d651000000030303030303030303030303030306131100000003030303030303030303030303030623112000000617e303030303030303030303030303061310900000000000000000000000000000005000000302e312e300100000003000000613a31020000006666200000000505050505050505050505050505050505050505050505050505050505050505";

test("an introduction has the bytes of peer protocol 1", () => {
  const bytes = format.encode(introductionFormat, said);
  expect(Buffer.from(bytes).toString("hex")).toBe(GOLDEN);
  expect(format.decode(introductionFormat, bytes)).toEqual(said);
});

test("an introduction with a field out of its bounds is refused", () => {
  const bytes = format.encode(introductionFormat, said);
  for (let size = 0; size < bytes.length; size += 1) {
    expect(() => format.decode(introductionFormat, bytes.slice(0, size))).toThrow(MalformedBytes);
  }
  const unknownPurpose = bytes.slice();
  unknownPurpose[4] = 5;
  expect(() => format.decode(introductionFormat, unknownPurpose)).toThrow("none of peer, snapshot, ask, agent");
  const odd = [{ clusterId: "0" }, { id: "a b" }, { boot: "b1" }, { nonce: new Uint8Array(31) }];
  for (const part of odd) {
    expect(() => format.encode(introductionFormat, { ...said, ...part })).toThrow(MalformedBytes);
  }
});
