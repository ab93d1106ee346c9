import { describe, expect, test } from "bun:test";
import { format, MalformedBytes } from "../base/index.ts";
import { AcceptorHandshake, DialerHandshake } from "./handshake.ts";
import { introductionFormat } from "./introduction.ts";
import { peerKeyOf } from "./peer-key.ts";

const { decode, encode } = format;

/** Signatures with the same key are the same. */
const { publicKey, sign } = peerKeyOf("MC4CAQAwBQYDK2VwBCIEINKbzUJoOiFMvdyJOLDcHq7au0HRxa0crlhjRFw8fDk6");

function optionsOf(id: string) {
  const self = {
    protocolMin: 1,
    protocolMax: 1,
    purpose: "peer",
    clusterId: "0123456789abcdef0123456789abcdef",
    epoch: { counter: 1, random: "0a0b0c0d" },
    id,
    name: id,
    incarnation: "00000000000000a1",
    boot: "00000000000000b1",
    to: "",
    seq: 9,
    version: "0.1.0",
    commandVersion: 1,
    address: "a:1",
    publicKey,
    nonce: new Uint8Array(32).fill(5),
  } as const;
  return { self, tokens: () => ["secret"], clusterVersion: 1, sign, publicKeyOf: () => "" };
}

const REPLY =
  "01000100002000000030313233343536373839616263646566303132333435363738396162636465660100000000000000080000003061306230633064010000006201000000621000000030303030303030303030303030306131100000003030303030303030303030303030623112000000617e303030303030303030303030303061310900000000000000000000000000000005000000302e312e300100000003000000613a313c0000004d436f77425159444b325677417945416436526f6f79632b48427572766a32615a436150574a3130762b734169643764724f3071396a7741596e773d20000000050505050505050505050505050505050505050505050505050505050505050520000000866b00a894e2002828ce1175593824b1c8c05505de8c568ff4e19ffaacf2deb0400000004e643566614aa0f747f6b4d1f49ab8da793bd902d8cdc7e8bab3debda964002272191f13b3b91023383c6f03690dc26bed8d9a6ea3b2d5093269bb5a1388050e";
const PROOF =
  "20000000a73fc8fba431a96e916811451d045e2243d8c874aae4c3599e990c25a876f8994000000009fa1be6c9b18896cb4893557c4d9ec4dca66328c0a5076ee29ea6f2719be1a2dca252e236ec928714106990867e842358c326328c88b03dcf248af9ef6a3302";

test("the two sides prove themselves with the bytes of peer protocol 1", () => {
  const [dialer, acceptor] = [new DialerHandshake(optionsOf("a")), new AcceptorHandshake(optionsOf("b"))];
  const reply = acceptor.onFrame({ kind: "hello", body: dialer.start().body });
  expect(reply).toMatchObject({ kind: "send", frame: "hello-reply", body: new Uint8Array(Buffer.from(REPLY, "hex")) });
  const proof = dialer.onFrame({ kind: "hello-reply", body: new Uint8Array(Buffer.from(REPLY, "hex")) });
  expect(proof).toMatchObject({ kind: "send", frame: "proof", body: new Uint8Array(Buffer.from(PROOF, "hex")) });
  const longer = new Uint8Array(Buffer.from(`${PROOF}00`, "hex"));
  expect(() => acceptor.onFrame({ kind: "proof", body: longer })).toThrow(MalformedBytes);
  expect(acceptor.onFrame({ kind: "proof", body: new Uint8Array(Buffer.from(PROOF, "hex")) }).kind).toBe("ready");
});

test("a side that does not sign with its key is refused", () => {
  const [dialer, acceptor] = [new DialerHandshake(optionsOf("a")), new AcceptorHandshake(optionsOf("b"))];
  const reply = Buffer.from(REPLY, "hex");
  reply[reply.length - 1] ^= 1;
  acceptor.onFrame({ kind: "hello", body: dialer.start().body });
  expect(dialer.onFrame({ kind: "hello-reply", body: new Uint8Array(reply) })).toMatchObject({ reason: "identity" });
});

describe("a machine", () => {
  const meet = (own: readonly string[], ofMachines: readonly string[], purpose: "agent" | "peer" = "agent") => {
    const [machine, server] = [optionsOf("m"), optionsOf("s")];
    const dialer = new DialerHandshake({
      ...machine,
      self: { ...machine.self, purpose, clusterId: purpose === "agent" ? "" : machine.self.clusterId },
      tokens: () => own,
    });
    const acceptor = new AcceptorHandshake({
      ...server,
      tokens: (asked) => (asked === "agent" ? [...ofMachines, "members"] : ["members"]),
    });
    const reply = acceptor.onFrame({ kind: "hello", body: dialer.start().body });
    if (reply.kind !== "send") return reply.kind;
    const proof = dialer.onFrame({ kind: "hello-reply", body: reply.body });
    return proof.kind === "send" ? acceptor.onFrame({ kind: "proof", body: proof.body }).kind : proof.kind;
  };

  test("is let in by any token of the servers' list, so that tokens can be changed one machine at a time", () => {
    for (const token of ["new", "old", "members"]) expect(meet([token], ["new", "old"])).toBe("ready");
    expect(meet(["other"], ["new", "old"])).toBe("reject");
  });

  test("cannot become a member by its token", () => {
    expect(meet(["new"], ["new"], "peer")).toBe("reject");
    expect(meet(["members"], ["new"], "peer")).toBe("ready");
  });

  test("cannot pass for a member towards those that dial it, though its reply names the purpose of machines", () => {
    const member = optionsOf("a");
    const dialer = new DialerHandshake({
      ...member,
      tokens: (purpose) => (purpose === "agent" ? ["machines"] : ["members"]),
    });
    const impostor = new AcceptorHandshake({ ...optionsOf("b"), tokens: () => ["machines"] });
    const hello = decode(introductionFormat, dialer.start().body);
    const reply = impostor.onFrame({ kind: "hello", body: encode(introductionFormat, { ...hello, purpose: "agent" }) });
    if (reply.kind !== "send") throw new Error("the impostor must answer");
    expect(dialer.onFrame({ kind: "hello-reply", body: reply.body })).toMatchObject({ reason: "token" });
  });
});
