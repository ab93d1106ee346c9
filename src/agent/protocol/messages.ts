import { epochFormat, format, type ByteWriter } from "../../base/index.ts";
import { writeFrame, type Connection } from "../../transport/index.ts";

const { bytes, decode, flag, list, pair, record, text, u16, u32, u53, union } = format;

/** Raised with each message that older releases do not know. Both sides tell theirs, and send what the other knows. */
export const STREAM_PROTOCOL = 1;

const headers = list(pair(text(), text()), 1000);
const numbered = record({ number: u53 });

/**
 * Everything that a machine and its server say to each other. A message with more fields is understood by older
 * releases, which ignore the new ones at its end.
 */
export const messageFormat = union({
  /** Machine: from now on this server speaks for it. */
  hello: record({
    protocol: u16,
    version: text(64),
    /** Host at which other machines reach this one. */
    address: text(1024),
    meta: list(pair(text(), text()), 1000),
    /** The history and the index of its copy of the registry; 0: there is none. */
    lineage: text(),
    index: u53,
  }),
  /** Server: the cluster, and who may read what. */
  welcome: record({
    protocol: u16,
    lineage: text(),
    clusterId: text(32),
    epoch: epochFormat,
    datacenter: text(),
    hasAccessControl: flag,
    isAllowedByDefault: flag,
  }),
  /** Server: the machine's node is in the registry; or why it is not. */
  listed: record({ refusal: text() }),
  /**
   * Server: the machine must go to another server: to the one at this address, or if it is empty, to any other one. What
   * this server was asked, it still answers.
   */
  leave: record({ to: text(1024) }),
  /**
   * Machine: it stops, and is back within this time. 0: it leaves the cluster. The server closes the connection when it
   * has noted that.
   */
  bye: record({ awayMs: u32 }),
  /** Machine: what it cannot do, for operators; both empty: nothing. */
  trouble: record({ problem: text(64), text: text() }),
  ping: record({}),
  pong: record({
    /** How long this server has heard no leader. */
    silenceMs: u53,
  }),
  /** Server: all members of the cluster, after the welcome and whenever they change. */
  members: record({ membership: bytes(), leader: text(), term: u53 }),

  /**
   * Server: changes of the registry for every copy whose index is `from` at least; its index is `to` then. A whole copy is
   * the same with `from` 0. The first change was applied at `since`, a wall clock time.
   */
  rows: record({ from: u53, to: u53, since: u53, hasMore: flag, rows: bytes() }),
  /** Server: tokens or policies changed. What the machine knows of rights may be out of date. */
  rights: record({}),

  /** A client's request that the machine hands on. `hasMore`: parts of the body follow. */
  request: record({ number: u53, method: text(32), path: text(0xff_ffff), headers, body: bytes(), hasMore: flag }),
  answer: record({
    number: u53,
    status: u16,
    headers,
    body: bytes(),
    hasMore: flag,
    /** A copy of this index knows what the request changed in the registry. */
    index: u53,
  }),
  /** The next part of a body, in either direction. */
  part: record({ number: u53, body: bytes(), hasMore: flag }),
  /** A part was read: there is room for another one. */
  read: numbered,
  /** The reader wants no more of this body. From a machine: nor the answer. */
  cancel: numbered,
  /** Server: an answer breaks off in the middle. */
  broken: numbered,
  /** Machine: another server speaks for it from now on. This one still answers what it was asked. */
  left: record({}),
});
export type StreamMessage = format.ValueOf<typeof messageFormat>;
export type StreamHeaders = format.ValueOf<typeof headers>;
export type MessageOf<Kind> = Extract<StreamMessage, { readonly kind: Kind }>;

/** @throws MalformedBytes */
export function readMessage(body: Uint8Array): StreamMessage {
  return decode(messageFormat, body);
}

/** False: the connection is closed. */
export function sendMessage(connection: Connection, message: StreamMessage): boolean {
  return connection.sendFrame("agent", (out) => messageFormat.write(out, message));
}

/** A frame for many connections. */
export function prepareMessage(message: StreamMessage, out: ByteWriter): Uint8Array {
  writeFrame(out, "agent", (frame) => messageFormat.write(frame, message));
  return out.finish();
}
