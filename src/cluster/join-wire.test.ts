import { describe, expect, test } from "bun:test";
import { format, MalformedBytes } from "../base/index.ts";
import type { Member } from "../node/index.ts";
import { formationRequestFormat } from "./formation.ts";
import { invitationFormat, invitationResponseFormat } from "./invitation.ts";
import { joinRequestFormat, joinResponseFormat, joinStateFormat } from "./join-wire.ts";
import { claimFormat } from "./split-brain.ts";

const clusterId = "0123456789abcdef0123456789abcdef";
const member: Member = {
  id: "a",
  incarnation: "00000000000000a1",
  name: "näme",
  address: "127.0.0.1:7000",
  httpAddress: "",
  zone: "z",
  version: "0.1.0",
  commandVersion: 7,
  nonVoter: true,
  admitted: 0,
  publicKey: "ff",
};
const standing = { clusterId, key: "a~00000000000000a1", isBootstrapping: true, expect: 3, formation: "f" };
const pristine = { clusterId: "", key: "a~00000000000000a1", isBootstrapping: false, expect: 0, formation: "" };

/** A format with one value, and its bytes as release 0.1.0 writes them. */
function bytesOf<T>(name: string, as: format.Format<T>, value: T, hex: string): readonly [string, () => void] {
  return [
    name,
    () => {
      expect(Buffer.from(format.encode(as, value)).toString("hex")).toBe(hex);
      const bytes = new Uint8Array(Buffer.from(hex, "hex"));
      expect(format.decode(as, bytes)).toEqual(value);
      // A later release may say more.
      expect(format.decode(as, Uint8Array.of(...bytes, 7))).toEqual(value);
      for (let size = 0; size < bytes.length; size += 1) {
        expect(() => format.decode(as, bytes.slice(0, size))).toThrow(MalformedBytes);
      }
      expect(() => format.decode(as, Uint8Array.of(2, ...bytes.slice(1)))).toThrow("version 2");
    },
  ];
}

describe("the bytes between a node and a cluster that it may join", () => {
  test.each([
    [
      { ...standing, standing: "former", isProposer: false, leaderAddress: "b:1" },
      "0106000000666f726d657220000000303132333435363738396162636465663031323334353637383961626364656612000000617e30303030303030303030303030306131010300000001000000660003000000623a31",
    ],
    [
      { ...pristine, standing: "pristine", isProposer: true, leaderAddress: "" },
      "01080000007072697374696e650000000012000000617e303030303030303030303030303061310000000000000000000100000000",
    ],
  ])("a standing is that of release 0.1.0, and one more byte", (value, hex) => {
    const bytes = format.encode(joinStateFormat, { ...value, isNonVoter: true });

    expect(Buffer.from(bytes).toString("hex")).toBe(`${hex}01`);
    expect(format.decode(joinStateFormat, Uint8Array.of(...bytes, 7))).toEqual({ ...value, isNonVoter: true });
    expect(format.decode(joinStateFormat, bytes.slice(0, -1))).toEqual({ ...value, isNonVoter: false });
    expect(() => format.decode(joinStateFormat, bytes.slice(0, -2))).toThrow(MalformedBytes);
  });

  test.each([
    bytesOf(
      "an applicant",
      joinRequestFormat,
      { member, formerCluster: clusterId },
      "0101000000611000000030303030303030303030303030306131050000006ec3a46d650e0000003132372e302e302e313a3730303000000000010000007a05000000302e312e300700000001020000006666200000003031323334353637383961626364656630313233343536373839616263646566",
    ),
    bytesOf(
      "an admission",
      joinResponseFormat,
      { kind: "admitted", clusterId, epoch: { counter: 2 ** 40, random: "0a0b0c0d" } },
      "010800000061646d69747465642000000030313233343536373839616263646566303132333435363738396162636465660000000000010000080000003061306230633064",
    ),
    bytesOf(
      "a hint to the leader",
      joinResponseFormat,
      { kind: "ask-leader", address: "b:1" },
      "010a00000061736b2d6c656164657203000000623a31",
    ),
    bytesOf(
      "a refusal",
      joinResponseFormat,
      { kind: "refused", code: "in-use", reason: "ü" },
      "01070000007265667573656406000000696e2d75736502000000c3bc",
    ),
    bytesOf("an invitation", invitationFormat, "b:1", "0103000000623a31"),
    bytesOf(
      "the answer of a free node",
      invitationResponseFormat,
      { kind: "free", applicant: { member, formerCluster: "" } },
      "0104000000667265650101000000611000000030303030303030303030303030306131050000006ec3a46d650e0000003132372e302e302e313a3730303000000000010000007a05000000302e312e30070000000102000000666600000000",
    ),
    bytesOf(
      "the answer of a member",
      invitationResponseFormat,
      { kind: "belongs", clusterId, nodeId: "a", incarnation: "00000000000000a1" },
      "010700000062656c6f6e677320000000303132333435363738396162636465663031323334353637383961626364656601000000611000000030303030303030303030303030306131",
    ),
    bytesOf("a claim", claimFormat, "a", "010100000061"),
    bytesOf("a formation", formationRequestFormat, { id: "f1", expect: 3 }, "0102000000663103000000"),
  ])("%s is the same as in release 0.1.0", (_, holds) => holds());

  test("a response of an unknown kind is rejected, also one named like a property of Object", () => {
    const odd = new Uint8Array(Buffer.from(`010b000000${Buffer.from("constructor").toString("hex")}`, "hex"));
    expect(() => format.decode(joinResponseFormat, odd)).toThrow(MalformedBytes);
  });
});
