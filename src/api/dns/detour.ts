// A server that is behind has the leader answer its DNS queries. Only recursion stays with the server.
import { EMPTY_BYTES, format, MalformedBytes, type LogIndex } from "../../base/index.ts";
import { found, type Answer } from "./answer.ts";
import { readQuery } from "./read-query.ts";
import { RCODE, TYPE } from "./record-types.ts";
import { AnswerWriter } from "./write-answer.ts";
import type { Zone } from "./zone.ts";

const { added, bytes, decode, encode, list, record, text, u32, u53, union } = format;

/** A byte of a label may take two in UTF-8. */
const name = list(text(126), 127);

const resultFormat = union({
  response: record({ bytes: bytes() }),
  /** A chain of CNAMEs whose last target the server's recursors must resolve. */
  aliases: record({ chain: list(record({ name, ttlSeconds: u32, target: name })), alias: name }),
  elsewhere: record({}),
});
const responseFormat = record({ result: resultFormat, index: added(u53) });

/** What the leader has answered. */
export interface LeadersAnswer {
  /** A whole response, or an answer to complete. */
  readonly answer: Uint8Array | Answer | "elsewhere";
  /** A state at this index gives the same answer. */
  readonly index: LogIndex | undefined;
}

export interface DetourQuestion {
  /** The query as it came. */
  readonly bytes: Uint8Array;
  readonly bytesMax: number;
}

/** The port through which DNS reaches the leader. */
export interface DnsDetour {
  readonly isDue: () => boolean;
  /** Returns the result of `answerForFollower`; undefined: there is none. It never rejects. */
  readonly ask: (question: DetourQuestion) => Promise<Uint8Array | undefined>;
  /** Called before a client gets the leader's answer. */
  readonly noteShown: (index: LeadersAnswer["index"]) => void;
}

let writer: AnswerWriter | undefined;

/** `zone` has the follower's settings. Empty: this server cannot answer. @throws OutputDenied */
export async function answerForFollower(
  zone: Zone,
  question: DetourQuestion,
  { isRecursive, index }: { readonly isRecursive: boolean; readonly index: () => LogIndex },
): Promise<Uint8Array> {
  const query = readQuery(question.bytes);
  if (query === undefined || "rcode" in query) return EMPTY_BYTES;
  const respond = (result: format.ValueOf<typeof resultFormat>): Uint8Array =>
    encode(responseFormat, { result, index: index() });
  const given = zone.answer(query);
  if (given === "elsewhere") return respond({ kind: given });
  const answer = typeof given === "function" ? await given() : given;
  if (answer.rcode === RCODE.serverFailure) return EMPTY_BYTES;
  if (answer.alias !== undefined && query.type !== TYPE.cname && isRecursive) {
    const chain = [...answer.answers].flatMap((one) => (one.type === TYPE.cname ? one : []));
    return respond({ kind: "aliases", chain, alias: answer.alias });
  }
  writer ??= new AnswerWriter();
  const written = writer.write(query, answer, { bytesMax: question.bytesMax, isRecursive });
  return respond({ kind: "response", bytes: written });
}

/** Decodes the result of `answerForFollower`. Undefined: it cannot be read. */
export function readLeadersAnswer(encoded: Uint8Array): LeadersAnswer | undefined {
  try {
    const { result, index } = decode(responseFormat, encoded);
    if (result.kind !== "aliases") return { answer: result.kind === "response" ? result.bytes : result.kind, index };
    const chain = result.chain.map((one) => Object.assign(one, { type: TYPE.cname }));
    return { answer: { ...found(chain), alias: result.alias }, index };
  } catch (cause) {
    if (cause instanceof MalformedBytes) return undefined;
    throw cause;
  }
}
