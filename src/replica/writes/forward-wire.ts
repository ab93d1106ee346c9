import { format, logIndexFormat, type LogIndex } from "../../base/index.ts";
import { resultFromText, resultToText } from "../../fsm/index.ts";
import type { WriteOutcome } from "../outcome.ts";

const { decode, encode, flag, list, record, sharedBytes, text, u32, versioned, whole } = format;

/** Raft's own messages share the connection, and a frame above the connection's limit would close it. */
const ANSWER_BYTES_MAX = 7 * 1024 * 1024;
/** Around bytes and big integers in the text of a result. */
const WRAPPER_BYTES = 9;
const U32_MAX = 0xffff_ffff;

const proposalFormat = record({
  /** The lowest cluster version at which the command may be written. */
  needs: u32,
  /** Whether the command may add rows. */
  isGrowing: flag,
  /** The `traceparent` of the span around the write; empty: no span is recorded. */
  trace: text(),
  command: sharedBytes(),
});

/** A proposal that a follower forwards to the leader. */
export type ForwardedProposal = format.ValueOf<typeof proposalFormat>;
/** An encoded command, with the facts that decide whether it may be proposed. */
export type Proposal = Omit<ForwardedProposal, "trace"> & { readonly load?: Load | undefined };

/** The lane of a heavy write, and how much of it the write takes. */
export interface Load {
  readonly kind: "large" | "scan";
  readonly cost: number;
}

/** The proposals of one turn of a follower. */
export const batchFormat = versioned(
  1,
  "handed proposals",
  whole(
    record({
      /** The follower checked the clients' permissions at this index. */
      decidedAt: logIndexFormat,
      proposals: list(proposalFormat, U32_MAX, u32),
    }),
  ),
);
export type ForwardedBatch = format.ValueOf<typeof batchFormat>;

export type LeaderOutcome =
  | WriteOutcome
  /** Not proposed: the entry at this index changed the ACLs, and the follower had not applied it. */
  | { readonly kind: "rights-changed"; readonly index: LogIndex };

const TOO_LARGE = resultToText({
  kind: "unknown",
  reason: "the leader did it, and its result is too large to be handed over",
});

/** The outcome of each proposal, as text. */
const answerFormat = versioned(1, "an answer to proposals", whole(list(text(U32_MAX), U32_MAX, u32)));

export function encodeOutcomes(outcomes: readonly LeaderOutcome[]): Uint8Array {
  let size = 0;
  const texts = outcomes.map((outcome) => {
    const result = roomAfter(outcome, ANSWER_BYTES_MAX - size) < 0 ? TOO_LARGE : resultToText(outcome);
    const given = size + result.length > ANSWER_BYTES_MAX ? TOO_LARGE : result;
    size += Buffer.byteLength(given);
    return given;
  });
  return encode(answerFormat, texts);
}

/** An upper bound of the room that a result's text leaves. It spares the leader writing a text that cannot be sent. */
function roomAfter(value: unknown, room: number): number {
  if (value instanceof Uint8Array) return room - WRAPPER_BYTES - (value.length * 4) / 3;
  if (typeof value === "bigint") return room - WRAPPER_BYTES;
  if (typeof value !== "object" || value === null) return room - 1;
  let left = room;
  if (Array.isArray(value)) for (let at = 0; at < value.length && left >= 0; at += 1) left = roomAfter(value[at], left);
  else
    for (const [name, field] of Object.entries(value))
      if (field !== undefined) left = roomAfter(field, left - name.length - 4);
  return left;
}

/** @throws MalformedBytes, RangeError, SyntaxError */
export function decodeOutcomes(answer: Uint8Array): readonly LeaderOutcome[] {
  return decode(answerFormat, answer).map((outcome) => toOutcome(resultFromText(outcome)));
}

const KINDS: ReadonlySet<unknown> = new Set<LeaderOutcome["kind"]>(["done", "refused", "unknown", "rights-changed"]);

function toOutcome(value: unknown): LeaderOutcome {
  if (isOutcome(value)) return value;
  throw new RangeError("this outcome of a proposal is unknown here");
}

function isOutcome(value: unknown): value is LeaderOutcome {
  return typeof value === "object" && value !== null && "kind" in value && KINDS.has(value.kind);
}
