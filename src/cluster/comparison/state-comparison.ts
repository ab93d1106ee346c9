// Compares this server's state with that of each other server. Raft makes their logs equal, but a bug can still
// make their states differ.
//
// A server remembers a point, the hash of its state, at each `check` entry. The leader appends one soon after any other
// entry, and none at rest. The server sends its latest points to each member until that has responded with its own.
// The handshake admits only peers of the same cluster and epoch, so equal indexes mean equal logs.
//
// The last comparison with a member holds until a newer one replaces it, also while the member is down. Servers that
// agree pass their differences on, so that a restart forgets none. While a connected member differs, the reports are
// repeated, since `decideExit` needs fresh responses.
import { format, repeat, type Clock, type LogIndex, type MemberKey } from "../../base/index.ts";
import { hasQuorum, type RaftNode } from "../../node/index.ts";
import type { VoterFacts } from "../failure-tolerance.ts";
import { tryDecode, type PeerCalls } from "../peer-calls.ts";
import { decideExit } from "./decide-exit.ts";
import {
  comparePoints,
  newestIndex,
  stateReportFormat,
  type Comparison,
  type StatePoint,
  type StateReport,
} from "./state-report.ts";

export const STATE_METHOD = "state";

const POLL_MS = 500;
const RESPONSE_MS_MAX = 5000;
/** A response proves a server's health for this long after its request was sent. */
const FRESH_MS = 1000;
const POINTS_MAX = 8;

export interface StateComparisonOptions {
  readonly clock: Clock;
  readonly node: Pick<RaftNode, "status" | "observe">;
  readonly machine: { readonly appliedIndex: LogIndex; stateHash(): string };
  readonly hashVersion: number;
  /** The calls to other members. Undefined: there is no peer port. */
  readonly calls: Pick<PeerCalls, "call"> | undefined;
  readonly connected: () => readonly MemberKey[];
  readonly areLinked: VoterFacts["areLinked"];
  /** Whether the quorum can rely on this server now. */
  readonly isHealthy: () => boolean;
  /** This server's state differs from that of this majority at this log index, and it must exit. */
  readonly onOutvoted: (majority: readonly MemberKey[], index: LogIndex) => void;
  /** A server that differed has gone or agrees again, and this one is right. What the other has passed on may be wrong. */
  readonly onSettled: () => void;
}

/**
 * How another server's state compares with this one's. `pending`: it lags, or has not responded yet. `unavailable`: it
 * is disconnected, or its release cannot compare.
 */
export type ComparisonResult = "equal" | "different" | "pending" | "unavailable";

/** What this server knows of another member. */
interface Peer {
  /** `unsupported`: its release has no such report, or another definition of the hash. */
  report?: StateReport | "unsupported";
  /** The newest point of this server that it has got. */
  sent?: StatePoint | undefined;
  isCalled?: boolean;
  response?: { readonly report: StateReport; readonly to: StatePoint; readonly askedAt: number };
  last?: Comparison;
  /** It has differed, and has neither gone nor agreed since. */
  isUnsettled?: boolean;
}

export class StateComparison {
  readonly #options: StateComparisonOptions;
  readonly #peers = new Map<MemberKey, Peer>();
  readonly #stopPolls: () => void;
  #points: readonly StatePoint[] = [];
  /** `onSettled` waits until this server is known to be right. */
  #hasSettled = false;
  #isStopped = false;

  /** The node must not have started yet. */
  constructor(options: StateComparisonOptions) {
    this.#options = options;
    // A snapshot may include the last `check` entry, after which a quiet cluster appends none.
    this.#addPoint();
    options.node.observe({
      onEntry: ({ kind }) => {
        if (kind === "check") this.#addPoint();
      },
      onSnapshotInstalled: () => this.#addPoint(),
    });
    this.#stopPolls = repeat(options.clock, POLL_MS, () => this.#poll());
  }

  /** The members that differed at their last comparison, and its log index. */
  differences(): StateReport["differences"] {
    return [...this.#peers].flatMap(([key, { last }]) => (last?.isEqual === false ? [{ key, index: last.index }] : []));
  }

  resultOf(key: MemberKey): ComparisonResult {
    const { last, report } = this.#peers.get(key) ?? {};
    if (last?.isEqual === false) return "different";
    if (report === "unsupported" || !this.#options.connected().includes(key)) return "unavailable";
    // The newest point of either server may still be on its way.
    const recent = Math.max(this.#points.at(-2)?.index ?? 0, report?.points.at(-2)?.index ?? 0);
    return last !== undefined && last.index >= recent ? "equal" : "pending";
  }

  /** Handles another server's call, and returns the response. */
  answer(from: MemberKey, body: Uint8Array): Uint8Array {
    // A server that was removed for its difference may still run and call.
    if (this.#options.node.status().core.membership.members.has(from)) {
      const peer = this.#peer(from);
      this.#take(peer, body);
      // If the response is lost, the other server calls again.
      peer.sent = this.#points.at(-1);
    }
    return this.#encodeReport();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopPolls();
  }

  #addPoint(): void {
    const { machine } = this.#options;
    if (machine.appliedIndex === 0) return;
    this.#points = [...this.#points.slice(1 - POINTS_MAX), { index: machine.appliedIndex, hash: machine.stateHash() }];
    this.#compareAll();
  }

  #poll(): void {
    const { core, self } = this.#options.node.status();
    const connected = this.#options.connected().filter((key) => core.membership.members.has(key));
    for (const [key, peer] of this.#peers) {
      if (peer.isUnsettled === true && (peer.last?.isEqual === true || !connected.includes(key))) {
        peer.isUnsettled = false;
        this.#hasSettled = true;
      }
      if (!core.membership.members.has(key)) this.#peers.delete(key);
    }
    const differences = this.differences();
    const agrees = (key: MemberKey): boolean => key === self || this.#peers.get(key)?.last?.isEqual === true;
    if (this.#hasSettled && (differences.length === 0 || hasQuorum(core.membership, agrees))) {
      this.#hasSettled = false;
      this.#options.onSettled();
    }
    const own = this.#points.at(-1);
    if (own === undefined) return;
    const isDisputed = differences.some(({ key }) => connected.includes(key));
    for (const key of connected) {
      const peer = this.#peer(key);
      if (peer.isCalled !== true && (isDisputed || peer.sent !== own)) this.#call(key, peer, own);
    }
  }

  #call(key: MemberKey, peer: Peer, own: StatePoint): void {
    const { calls, clock } = this.#options;
    const askedAt = clock.now();
    peer.isCalled = true;
    calls?.call(key, { method: STATE_METHOD, body: this.#encodeReport(), timeoutMs: RESPONSE_MS_MAX }, (outcome) => {
      peer.isCalled = false;
      if (outcome.kind !== "answer") return;
      peer.sent = own;
      const report = this.#take(peer, outcome.body);
      if (report === undefined) return;
      peer.response = { report, to: own, askedAt };
      if (!this.#isStopped && this.differences().length > 0) this.#decide();
    });
  }

  /** Records a member's report, and returns it. Undefined: it cannot be compared. */
  #take(peer: Peer, body: Uint8Array): StateReport | undefined {
    const report = tryDecode(stateReportFormat, body);
    if (report?.hashVersion !== this.#options.hashVersion) {
      peer.report = "unsupported";
      return undefined;
    }
    // Reports may overtake each other, and a server that has restarted replays old entries.
    if (typeof peer.report !== "object" || newestIndex(report.points) >= newestIndex(peer.report.points))
      peer.report = report;
    this.#compareAll();
    return report;
  }

  #compareAll(): void {
    const reports = this.#reports();
    for (const [key, { points, differences }] of reports) {
      const comparison = comparePoints(this.#points, points);
      if (comparison === undefined) continue;
      if (comparison.index >= (this.#peer(key).last?.index ?? 0)) this.#record(key, comparison);
      if (!comparison.isEqual) continue;
      for (const { key: other, index } of differences)
        if (this.#isHearsayNew(other, index)) this.#record(other, { index, isEqual: false });
    }
  }

  #isHearsayNew(key: MemberKey, index: LogIndex): boolean {
    const { core, self } = this.#options.node.status();
    if (key === self || !core.membership.members.has(key)) return false;
    return index > (this.#peers.get(key)?.last?.index ?? 0);
  }

  #record(key: MemberKey, comparison: Comparison): void {
    const peer = this.#peer(key);
    const isNew = peer.last?.isEqual !== false;
    if (!comparison.isEqual && (isNew || this.#options.connected().includes(key))) peer.isUnsettled = true;
    peer.last = comparison;
  }

  #decide(): void {
    const { clock, node, connected, areLinked, onOutvoted } = this.#options;
    const own = this.#points.at(-1);
    if (own === undefined) return;
    const responses = new Map<MemberKey, StateReport>();
    for (const key of connected()) {
      const response = this.#peers.get(key)?.response;
      if (response?.to === own && clock.now() - response.askedAt <= FRESH_MS) responses.set(key, response.report);
    }
    const { core, self } = node.status();
    const majority = decideExit({ self, core, own, responses, reports: this.#reports(), areLinked });
    if (majority === undefined) return;
    this.stop();
    onOutvoted(majority, own.index);
  }

  #reports(): ReadonlyMap<MemberKey, StateReport> {
    const reports = new Map<MemberKey, StateReport>();
    for (const [key, { report }] of this.#peers) if (typeof report === "object") reports.set(key, report);
    return reports;
  }

  #encodeReport(): Uint8Array {
    const { hashVersion, isHealthy } = this.#options;
    const report = { hashVersion, points: this.#points, differences: this.differences() };
    return format.encode(stateReportFormat, { ...report, isHealthy: !this.#isStopped && isHealthy() });
  }

  #peer(key: MemberKey): Peer {
    return this.#peers.getOrInsertComputed(key, () => ({}));
  }
}
