// A server's hub with many client agents. Frames and caches are real; sockets and time are not, so the counts are exact.
import { expect, test } from "bun:test";
import { AclCache } from "../../src/agent/client/acl-cache.ts";
import { messageFormat, readMessage } from "../../src/agent/protocol/messages.ts";
import { ClientAgentHub } from "../../src/agent/server/client-agents/hub.ts";
import { ByteWriter, CLUSTER_VERSION_MAX, format } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { login, methodSet, roleSet } from "../../src/fsm/testing/acl-commands.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { EMPTY_MEMBERSHIP } from "../../src/raft/index.ts";
import { FrameParser } from "../../src/transport/frame.ts";
import { Calls, machineId } from "../../src/transport/index.ts";

const HELLO = { kind: "hello", protocol: 1, version: "1", address: "a", meta: [], lineage: "", index: 0 };
const CLUSTER = { clusterId: "c", epoch: { counter: 1, random: "00000000" }, datacenter: "dc1" };
const LOGINS = 10;

const hashOf = (number) => String(number).padStart(64, "0");

function frameOf(kind, write) {
  const out = new ByteWriter();
  write(out);
  return { kind, body: out.finish() };
}

function startServer() {
  const [fsm, clock] = [createKonsulFsm(), createManualClock()];
  for (const command of [methodSet("m"), roleSet("r")]) applyNext(fsm, command);
  const core = { committedMembership: EMPTY_MEMBERSHIP, membership: EMPTY_MEMBERSHIP, term: 1 };
  const status = () => ({ core, now: 0 });
  const server = { fsm, clock, frames: 0, events: undefined };
  const hub = new ClientAgentHub({
    clock,
    node: { status, observe: () => undefined, appliedLog: () => ({ pointAt: () => undefined }) },
    replica: {
      fsm,
      status,
      hasCaughtUp: () => true,
      write: async () => ({ kind: "refused", refusal: { kind: "no-leader" } }),
      freshness: () => ({ lineage: "c", ageMs: 0 }),
      lag: { state: "fresh", onChange: () => () => undefined },
      prepareRead: async () => undefined,
    },
    transport: { serveAgents: (events) => (server.events = events) },
    cluster: { ...CLUSTER, hasAccessControl: true, isAllowedByDefault: false },
    reportToLeader: async () => undefined,
    onSent: () => undefined,
  });
  return Object.assign(server, { hub });
}

/** Returns the agent's cache. It fetches outdated tokens again at once, as if they were all in use. */
function connect(server, number) {
  const peer = {
    name: `m${number}`,
    id: machineId(`${number}`),
    publicKey: `${number}`,
    commandVersion: CLUSTER_VERSION_MAX,
  };
  const calls = new Calls(server.clock);
  const toServer = (frame) => {
    server.frames += 1;
    server.events.onFrame(serverSide, frame);
    return true;
  };
  const toAgent = (frame) => {
    server.frames += 1;
    const message = frame.kind === "agent" ? readMessage(frame.body) : calls.onFrame(agentSide, frame);
    if (message?.kind !== "rights") return true;
    cache.invalidate(message.secretHashes);
    cache.refreshSome();
    return true;
  };
  const agentSide = { peer, isReady: true, sendFrame: (kind, write) => toServer(frameOf(kind, write)) };
  const serverSide = {
    peer,
    queuedBytes: 0,
    sendFrame: (kind, write) => toAgent(frameOf(kind, write)),
    sendPrepared: (bytes) => [...new FrameParser(2 ** 23).push(bytes)].forEach(toAgent),
  };
  const call = async (method, body, timeoutMs) =>
    new Promise((resolve) => calls.call(agentSide, { method, body, timeoutMs }, resolve));
  const cache = new AclCache({ states: [], link: { server: { call } } });
  server.events.onReady(serverSide, peer);
  toServer({ kind: "agent", body: format.encode(messageFormat, HELLO) });
  return cache;
}

/** The frames in both directions, while each agent has cached the anonymous token and one of its own. */
async function framesWith(agentCount) {
  const server = startServer();
  const { fsm, clock } = server;
  const framesOf = async (work) => {
    const before = server.frames;
    await work();
    for (let turn = 0; turn < 10; turn += 1) {
      clock.advance(10);
      await new Promise(setImmediate);
    }
    return server.frames - before;
  };
  const logIn = async (cache, number) => {
    applyNext(fsm, login(fsm.acl, { method: "m", accessor: `t${number}`, secretHash: hashOf(number), roles: ["r"] }));
    expect(await cache.resolve(hashOf(number))).toBe(true);
  };
  const caches = Array.from({ length: agentCount }, (_, number) => connect(server, number));
  await framesOf(async () => Promise.all(caches.flatMap((cache, number) => [cache.resolve(""), logIn(cache, number)])));
  const frames = { login: 0, logout: 0 };
  for (const [at, cache] of caches.slice(0, LOGINS).entries()) {
    const number = agentCount + at;
    frames.login += await framesOf(async () => logIn(cache, number));
    frames.logout += await framesOf(() => applyNext(fsm, { kind: "acl-token-delete", accessor: `t${number}` }));
  }
  const role = await framesOf(() => applyNext(fsm, roleSet("r", { description: "changed" })));
  server.hub.stop();
  return { login: frames.login / LOGINS, logout: frames.logout / LOGINS, role };
}

test.each([10, 1000])(
  "with %i client agents, a login and a logout concern one, and a role change all",
  async (count) => {
    // A fetch is a call and its response. The logout and the role change begin with a notice.
    expect(await framesWith(count)).toEqual({ login: 2, logout: 3, role: 5 * count });
  },
);
