import { format, MalformedBytes, memberKey, type MemberKey } from "../../base/index.ts";
import { memberFormat, type Membership } from "./membership.ts";
import { membershipProblem } from "./membership-invariants.ts";

const { decode, encode, flag, list, pair, record, u32, u8, versioned, where, whole } = format;

/** Each role of a member is one bit: the first role is the lowest bit. */
const ROLES = ["voters", "outgoing", "learners", "learnersNext"] as const;

const roleBits = where(u8, "The roles of a member must be known", (bits) => bits < 1 << ROLES.length);

const membershipFields = {
  autoLeave: flag,
  clusterVersion: u32,
  /** Sorted by key, so that equal memberships have equal bytes. */
  members: list(pair(roleBits, memberFormat), 10_000, u32),
};
const formed = versioned(1, "a membership", whole(record(membershipFields)));
const FORMING_ENCODING = 2;
const forming = versioned(
  FORMING_ENCODING,
  "a membership",
  whole(record({ ...membershipFields, votersExpected: u32 })),
);

/** Encodes a membership. Equal memberships give equal bytes. */
export function encodeMembership(membership: Membership): Uint8Array {
  const sorted = [...membership.members].toSorted(([a], [b]) => (a < b ? -1 : Number(a > b)));
  const members = sorted.map(([key, member]) => [bitsOf(membership, key), member] as const);
  const { votersExpected } = membership;
  if (votersExpected === undefined) return encode(formed, { ...membership, members });
  return encode(forming, { ...membership, members, votersExpected });
}

function bitsOf(membership: Membership, key: MemberKey): number {
  return ROLES.reduce((bits, role, at) => bits | (Number(membership[role].includes(key)) << at), 0);
}

/** Reads the bytes of {@link encodeMembership}, and checks the invariants. @throws MalformedBytes */
export function decodeMembership(bytes: Uint8Array): Membership {
  const { members: read, ...fields } = bytes[0] === FORMING_ENCODING ? decode(forming, bytes) : decode(formed, bytes);
  const keyed = read.map(([bits, member]) => ({ bits, member, key: memberKey(member.id, member.incarnation) }));
  if (keyed.some(({ key }, at) => key <= (keyed[at - 1]?.key ?? ""))) {
    throw new MalformedBytes("Cannot read a membership whose members are not sorted by key");
  }
  const keysOf = (role: (typeof ROLES)[number]): readonly MemberKey[] =>
    keyed.filter(({ bits }) => (bits & (1 << ROLES.indexOf(role))) !== 0).map(({ key }) => key);
  const membership: Membership = {
    voters: keysOf("voters"),
    outgoing: keysOf("outgoing"),
    learners: keysOf("learners"),
    learnersNext: keysOf("learnersNext"),
    members: new Map(keyed.map(({ key, member }) => [key, member])),
    ...fields,
  };
  const problem = membershipProblem(membership);
  if (problem !== undefined) throw new MalformedBytes(`Cannot read a membership as ${problem}`);
  return membership;
}
