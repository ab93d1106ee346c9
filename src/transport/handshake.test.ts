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
    version: "1.0.0",
    commandVersion: 1,
    address: "a:1",
    publicKey,
    nonce: new Uint8Array(32).fill(5),
  } as const;
  return { self, tokens: () => ["secret"], clusterVersion: 1, sign, publicKeyOf: () => "" };
}

const REPLY =
  "01000100002000000030313233343536373839616263646566303132333435363738396162636465660100000000000000080000003061306230633064010000006201000000621000000030303030303030303030303030306131100000003030303030303030303030303030623112000000617e303030303030303030303030303061310900000000000000000000000000000005000000312e302e300100000003000000613a313c0000004d436f77425159444b325677417945416436526f6f79632b48427572766a32615a436150574a3130762b734169643764724f3071396a7741596e773d20000000050505050505050505050505050505050505050505050505050505050505050520000000436e305d303e6a6abe5d7508ddbc7112b9c1248f02c926c38cb1d18a0c11189140000000960173a88a1e94f2c2ee88eef9847a1c45473ce82b1f78288116b664b40f299ca89f024371e0149235cb7b655649aa5e6440831e43ce8735ac59588bc049840d";
const PROOF =
  "200000009f0030402c5767fa326a6d8521c2f75a5e8771c1d4da559a360a2eb49e885a5f40000000630760c6887b7967c1f663c103f271c47d7d52675eafd62b9cd1b5d44be4bad7c59ef3b0a18317b0f2c04abf98826d32def37171f5d307043964722e50b8aa0f";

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

test.each([
  ["peer", "0.11.0", "reject"],
  ["agent", "0.3.0", "reject"],
  ["forward", "0.8.0", "reject"],
  ["ask", "0.11.0", "send"],
  ["peer", "0.0.0-source", "send"],
])("for the purpose %s, release %s gets a %s from either side", (purpose, version, kind) => {
  const optionsWith = (id: string, more: object) => ({ ...optionsOf(id), self: { ...optionsOf(id).self, ...more } });
  const meet = (ofDialer: object, ofAcceptor: object) => {
    const dialer = new DialerHandshake(optionsWith("a", { purpose, ...ofDialer }));
    const reply = new AcceptorHandshake(optionsWith("b", ofAcceptor)).onFrame({ kind: "hello", ...dialer.start() });
    return reply.kind === "send" ? dialer.onFrame({ kind: "hello-reply", body: reply.body }) : reply;
  };
  const expected = (name: string) =>
    kind === "send"
      ? { kind }
      : {
          kind,
          reason: "version",
          tellPeer: true,
          message: expect.stringContaining(`${name} runs release ${version}`),
        };
  expect([meet({ version }, {}), meet({}, { version })]).toMatchObject([expected("a"), expected("b")]);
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
