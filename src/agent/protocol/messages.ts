import { epochFormat, format, type ByteWriter } from "../../base/index.ts";
import { serviceProblemFormat } from "../../replica/index.ts";
import { writeFrame, type Connection } from "../../transport/index.ts";

const { added, bytes, decode, flag, list, oneOf, optional, pair, record, text, u16, u32, u53, union } = format;

/** Raised with each new kind of message. Both sides announce theirs, and send only what the other understands. */
export const STREAM_PROTOCOL = 1;

const headers = list(pair(text(), text()), 1000);
const numbered = record({ number: u53 });

/** An entry of the log. Logs with the same chain at an index are equal up to it. */
export const logPointFormat = record({ index: u53, chain: u32 });
export type LogPoint = format.ValueOf<typeof logPointFormat>;

/** What a client agent has seen of a lineage. */
const historyClaim = record({
  lineage: text(),
  /** The newest point, and how long ago it arrived; without an age: before the agent's start. */
  point: optional(logPointFormat),
  pointAgeMs: optional(u53),
  /** The highest indexes of the state and of the catalog that it has got. They may be newer than the point. */
  stateIndex: u53,
  catalogIndex: u53,
});
export type HistoryClaim = format.ValueOf<typeof historyClaim>;

/**
 * Whether the cluster's history contains that claim. `pending`: this server is behind it, and sends another welcome if
 * the leader is too. `unknown`: the point is compacted. A full sync follows `differs` and `unknown`.
 */
const historyVerdict = oneOf(["same", "pending", "differs", "unknown"]);
export type HistoryVerdict = format.ValueOf<typeof historyVerdict>;

/**
 * All messages between a client agent and its server. The names of the kinds are sent as text. Older releases ignore
 * fields that are added at the end of a message.
 */
export const messageFormat = union({
  /** Agent: makes this its active connection. */
  hello: record({
    protocol: u16,
    version: text(64),
    /** The address of the machine's node. */
    address: text(1024),
    meta: list(pair(text(), text()), 1000),
    /** The lineage and the index of its cache; 0: it has none. */
    lineage: text(),
    index: u53,
    /** The datacenter that its configuration names; missing: it joins any. */
    datacenter: added(text()),
    history: added(historyClaim),
  }),
  /** Server: the cluster's identity and ACL configuration. */
  welcome: record({
    protocol: u16,
    lineage: text(),
    clusterId: text(32),
    epoch: epochFormat,
    datacenter: text(),
    hasAccessControl: flag,
    isAllowedByDefault: flag,
    /** The catalog has a node with the identity of this agent. */
    isKnown: added(flag),
    /** A cache at this index contains the catalog as the server has it now. */
    index: added(u53),
    /** The server's `acl.max_stale`. */
    aclStaleMsMax: added(u53),
    /** The verdict on the claim in the `hello`; missing: it had none. */
    history: added(historyVerdict),
  }),
  /** Server: the machine's node is in the catalog, or the reason why not. */
  listed: record({ refusal: text() }),
  /**
   * Server: the agent must move to the server at this address, or if it is empty, to any other. Requests in flight are
   * still served.
   */
  leave: record({ to: text(1024) }),
  /** It has no effect. An agent of 1.1.0 sends it to a server of another datacenter. */
  bye: record({ awayMs: u32 }),
  /** Agent: a problem to show to operators; both empty: none. */
  trouble: record({
    problem: text(64),
    text: text(),
    others: added(list(record({ kind: text(64), text: text() }), 16)),
    /** The problems of single services, for whoever may read them. */
    services: added(list(serviceProblemFormat, 1000)),
  }),
  ping: record({}),
  pong: record({
    /** The age of the state that this server has sent. */
    ageMs: u53,
    /** The index that this server has applied. */
    stateIndex: added(u53),
    /** Its `LagState`. When that changes, the server sends a pong unasked. */
    lag: added(text(64)),
    /** The time of day that the servers agree on. Missing in a pong to all agents. */
    time: added(u53),
    /** The last entry that this server has applied, if the agent has not got it yet and its claim is decided. */
    point: added(logPointFormat),
  }),
  /** Server: all members of the cluster, after the welcome and whenever they change. */
  members: record({ membership: bytes(), leader: text(), term: u53 }),

  /**
   * Server: catalog changes that take a cache from index `from` or later to index `to`. A full sync has `from` 0.
   * `since` is the wall clock time of the first change, and `point` the log entry of `to`.
   */
  rows: record({ from: u53, to: u53, since: u53, hasMore: flag, rows: bytes(), point: added(logPointFormat) }),
  /** Server: cached permissions are outdated. */
  rights: record({
    /** Of the tokens that have changed; missing: any may have. */
    secretHashes: added(list(text(64))),
  }),

  /** Agent: a forwarded request. `hasMore`: parts of the body follow. */
  request: record({
    number: u53,
    method: text(32),
    path: text(0xff_ffff),
    headers,
    body: format.sharedBytes(),
    hasMore: flag,
  }),
  answer: record({
    number: u53,
    status: u16,
    headers,
    body: bytes(),
    hasMore: flag,
    /** A cache at this index contains what the request changed in the catalog. */
    index: u53,
    /** The index that this server had applied when it responded. */
    stateIndex: added(u53),
  }),
  /** The next part of a body, in either direction. */
  part: record({
    number: u53,
    body: bytes(),
    hasMore: flag,
    /** The index that the server had applied when it sent this part of a response. A watch shows ever newer states. */
    stateIndex: added(u53),
  }),
  /** A part was read, so another may be sent. */
  read: numbered,
  /** The reader has cancelled this body. From an agent, it cancels the request too. */
  cancel: numbered,
  /** Server: a response failed in the middle of its body. A gRPC stream ends with this status. */
  broken: record({ number: u53, status: added(record({ code: u16, message: text(0xff_ffff) })) }),
  /** Agent: another connection is the active one now. Requests in flight are still served. */
  left: record({}),
});
export type StreamMessage = format.ValueOf<typeof messageFormat>;
export type StreamHeaders = format.ValueOf<typeof headers>;
export type MessageOf<Kind> = Extract<StreamMessage, { readonly kind: Kind }>;

/** The body of the call `depart`. The response is 1 once the cluster has recorded it, or else 0. */
export const departureFormat = record({ awayMs: u32 });

/** The body of the call `is-removed`. The response is 1 if this cluster certainly has no such member. */
export const formerServerFormat = record({ clusterId: text(32), nodeId: text() });

/**
 * Why an agent must not join this cluster; undefined: it may. The name guards against the wrong cluster, so an agent
 * that this one knows, or that has a cache of it, joins under any name.
 */
export function datacenterMismatch(
  { datacenter, lineage }: Pick<MessageOf<"hello">, "datacenter" | "lineage">,
  cluster: Pick<MessageOf<"welcome">, "datacenter" | "clusterId" | "isKnown">,
): string | undefined {
  if (datacenter === undefined || datacenter.toLowerCase() === cluster.datacenter.toLowerCase()) return undefined;
  if (cluster.isKnown === true || lineage.startsWith(`${cluster.clusterId}.`)) return undefined;
  return `the server is in datacenter "${cluster.datacenter}", and this agent is configured for "${datacenter}"`;
}

/** The `path` of a forwarded request: all that follows the host, as the client sent it. */
export function pathOf({ url }: { readonly url: string }): string {
  return url.slice(url.indexOf("/", url.indexOf("://") + 3));
}

/** @throws MalformedBytes */
export function readMessage(body: Uint8Array): StreamMessage {
  return decode(messageFormat, body);
}

/** False: the connection is closed. */
export function sendMessage(connection: Connection, message: StreamMessage): boolean {
  return connection.sendFrame("agent", (out) => messageFormat.write(out, message));
}

/** Encodes a frame once, for many connections. */
export function prepareMessage(message: StreamMessage, out: ByteWriter): Uint8Array {
  writeFrame(out, "agent", (frame) => messageFormat.write(frame, message));
  return out.finish();
}
