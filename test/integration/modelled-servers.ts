// A leader and a follower with the real write path, on a manual clock. Their Raft node is a model of its costs.
import { CLUSTER_VERSION_MAX, createPrng, fromUtf8, utf8 } from "../../src/base/index.ts";
import { authorOf, createKonsulFsm, decodeEntryData, encodeCommand } from "../../src/fsm/index.ts";
import { applyAt } from "../../src/fsm/testing/switched-restore.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { Writes } from "../../src/replica/writes/writes.ts";

export const TIMEOUT_MS = 10_000;
const DISK = { transactionMs: 1, bytesPerMs: 50_000 };
const APPLY_MS = 0.15;
const TURN_APPLY_MS = 10;
/** By prefix. */
export const TREES = { "few/": { keyCount: 1500, applyMs: 2 }, "many/": { keyCount: 70_000, applyMs: 200 } };

export const put = (size: number) => ({ kind: "kv-set", key: utf8("k"), value: new Uint8Array(size), flags: 0n });
export const scan = (prefix: keyof typeof TREES) => ({
  kind: "txn",
  operations: [{ verb: "get-tree", key: utf8(prefix), value: new Uint8Array(), flags: 0n, index: 0, session: "" }],
});

const state = createKonsulFsm();
for (const [prefix, { keyCount }] of Object.entries(TREES))
  for (let at = 0; at < keyCount; at += 1) applyAt(state, { ...put(1), key: utf8(prefix + at) });

/** The application of a token is its accessor up to the first hyphen. */
export function modelledServers({ syncMs = 0, hasAcls = true, varies = false } = {}) {
  const clock = createManualClock();
  const random = createPrng(1);
  /** Varying syncs have an exponential distribution. */
  const disk = { syncMs, nextMs: () => disk.syncMs * (varies ? -Math.log(1 - random.float()) : 1) };
  const growthListeners = [];
  const fsm = {
    ...Object.fromEntries(["kv", "acl", "settings"].map((name) => [name, state[name]])),
    appliedIndex: 1,
    stateBytes: () => 0,
    logIndexOf: (index) => index,
    onRestored: () => undefined,
    onGrowth: (listener) => growthListeners.push(listener),
  };
  const node = modelledNode(clock, disk, (author) => {
    for (const listener of growthListeners) listener(author, 0);
  });
  const shared = {
    clock,
    fsm,
    limits: { requestTimeoutMs: TIMEOUT_MS, stateBytesMax: Infinity, inflightBytesMax: 64 * 2 ** 20 },
    applicationOf: hasAcls ? ({ by }) => by && { key: by.split("-")[0] } : undefined,
  };
  const leader = new Writes({ ...shared, node });
  const calls = [];
  const callMember = (_to, { method, body }, done) => {
    calls.push(method);
    if (method === "neighbour") leader.neighbours.note(fromUtf8(body));
    else leader.proposeForwarded(body, (answer) => done({ kind: "answer", body: answer }));
  };
  const lag = { noteShownEntry: () => undefined };
  const follower = new Writes({ ...shared, node: { ...node, leadingTerm: () => undefined }, callMember }, lag);
  const write = async (at: "leader" | "follower" | "node", by: string, command, options = {}) =>
    at === "node"
      ? new Promise((resolve) => node.propose(encodeCommand(command), 0, () => resolve({ kind: "done" })))
      : { leader, follower }[at].write(command, { forwards: true, by: hasAcls ? by : undefined, ...options });
  return { clock, disk, node, leader, follower, calls, write };
}

/** A batch passes the leader's disk and then a follower's, and is applied in turns that block the event loop. */
function modelledNode(clock, disk, onApplied) {
  const observers = [];
  const committed = [];
  const applyTurn = () => {
    const startedAt = clock.now();
    while (committed.length > 0 && clock.now() - startedAt < TURN_APPLY_MS) {
      const { data, done } = committed.shift();
      const { command } = data.length < 1000 ? decodeEntryData(data) : {};
      clock.pause(command?.kind === "txn" ? TREES[fromUtf8(command.operations[0].key)].applyMs : APPLY_MS);
      node.pendingCount -= 1;
      onApplied({ by: authorOf(data) });
      done({ kind: "applied", index: 1, result: { kind: "applied" } });
    }
    node.busyMs += clock.now() - startedAt;
    for (const observer of observers) observer.onApply?.({ durationMs: clock.now() - startedAt });
    if (committed.length > 0) clock.defer(applyTurn);
  };
  const replicate = groupCommit(clock, disk, (batch) => {
    if (committed.push(...batch) === batch.length) applyTurn();
  });
  const append = groupCommit(clock, disk, (batch, measure) => {
    for (const observer of observers) observer.onPersist?.(measure);
    replicate(batch);
  });
  const membership = { clusterVersion: CLUSTER_VERSION_MAX, members: new Map() };
  const node = {
    pendingCount: 0,
    busyMs: 0,
    observe: (observer) => observers.push(observer),
    status: () => ({ core: { leader: "leader", membership, committedMembership: membership } }),
    leadingTerm: () => 1,
    propose: (data, _deadline, done) => {
      node.pendingCount += 1;
      append([{ data, done }]);
    },
  };
  return node;
}

function groupCommit(clock, disk, onSynced) {
  const waiting = [];
  let isBusy = false;
  const flush = () => {
    const batch = waiting.splice(0);
    isBusy = batch.length > 0;
    if (!isBusy) return;
    const bytes = batch.reduce((sum, { data }) => sum + data.length, 0);
    const durationMs = DISK.transactionMs + disk.nextMs() + bytes / DISK.bytesPerMs;
    clock.at(clock.now() + durationMs, () => {
      onSynced(batch, { durationMs, bytes });
      clock.defer(flush);
    });
  };
  return (entries) => {
    waiting.push(...entries);
    if (!isBusy) clock.defer(flush);
    isBusy = true;
  };
}
