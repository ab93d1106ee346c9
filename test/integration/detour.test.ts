// The sending side of the detour on a manual clock, with a scripted leader.
import { expect, test } from "bun:test";
import { followerOriginOf, MISDIRECTED, OTHER_ACL_MODE } from "../../src/agent/protocol/follower-origin.ts";
import { messageFormat, readMessage } from "../../src/agent/protocol/messages.ts";
import { DetourSender } from "../../src/agent/server/forwarding/detour-sender.ts";
import { Detour } from "../../src/api/http/detour.ts";
import { FROM_CLIENT, readFailure, writeFailure } from "../../src/app/index.ts";
import { ByteWriter, EMPTY_BYTES, format, SERVED_BY_HEADER } from "../../src/base/index.ts";
import { AgentList } from "../../src/client/agent-list.ts";
import { TestClock } from "../../src/http2/testing/peer.ts";

function connectionTo(leader, events) {
  const connection = {
    leader,
    events,
    isReady: true,
    isClosed: false,
    queuedBytes: 0,
    requests: [],
    callCount: 0,
    sendFrame: (kind, write) => {
      const out = new ByteWriter(64);
      write(out);
      if (kind === "call") connection.callCount += 1;
      else connection.requests.push(...[readMessage(out.finish())].filter((one) => one.kind === "request"));
      return true;
    },
    close: () => {
      Object.assign(connection, { isReady: false, isClosed: true });
      events.onClosed(connection);
    },
    answer: (number, status = 200) => {
      const headers = status === 200 ? [[SERVED_BY_HEADER, leader]] : [];
      const message = {
        kind: "answer",
        number,
        status,
        headers,
        body: EMPTY_BYTES,
        hasMore: false,
        index: 0,
        stateIndex: 9,
      };
      events.onFrame(connection, { kind: "agent", body: format.encode(messageFormat, message) });
    },
  };
  return connection;
}

function behindServer() {
  const clock = new TestClock();
  const [core, dialed] = [{ leader: "a" }, []];
  const lag = { isForwarding: true, shownIndex: 0, noteShown: (index) => (lag.shownIndex = index) };
  const replica = {
    lag,
    status: () => ({ core, self: "self" }),
    refusal: () => undefined,
    leadingTerm: () => undefined,
  };
  const transport = { dialToForward: (leader, events) => dialed[dialed.push(connectionTo(leader, events)) - 1] };
  const sender = new DetourSender({
    clock,
    replica,
    transport,
    config: { acl: {}, limits: { watchersMax: 8 } },
    ownNodeName: () => "n",
  });
  const detour = new Detour({ clock, replica }, sender.send.bind(sender));
  /** `outcome` becomes the server that has served the request, or the code of its error. */
  const send = (effect, query = "") => {
    const request = new Request(`http://konsul/k${query}`);
    const routed = {
      request,
      method: "GET",
      url: new URL(request.url),
      effect,
      endpoint: { waits: ["index"] },
      origin: FROM_CLIENT,
    };
    const call = { routed, outcome: undefined };
    detour
      .serve(routed, { ...routed, requestId: "r", startedAt: clock.now() }, () => new Response())
      .then(
        ({ headers }) => (call.outcome = headers.get(SERVED_BY_HEADER) ?? "here"),
        ({ code }) => (call.outcome = code),
      );
    return call;
  };
  const pass = async (ms = 0) => {
    await clock.settle();
    for (let left = ms; left > 0; left -= 50) await clock.pass(50);
  };
  return { core, lag, dialed, sender, detour, send, pass };
}

test("a read moves to the next leader with its time and index, and a write is sent once", async () => {
  const { core, dialed, send, pass } = behindServer();
  const calls = [send("read", "?index=1")];
  await pass();
  calls.push(send("write"), send("write"));
  await pass(1000);
  core.leader = "b";
  await pass(100);
  dialed[0].answer(2);
  await pass(500);
  dialed[0].close();
  dialed[1].answer(1);
  await pass(500);
  expect(calls.map(({ outcome }) => outcome)).toEqual(["b", "a", "outcome_unknown"]);
  const origins = dialed[1].requests.map(({ headers }) => followerOriginOf({ headers: new Headers(headers) }));
  expect(origins).toMatchObject([{ waitedMs: 1250, shownIndex: 9 }]);
});

test("a server that has caught up takes its blocking queries back, and closes the connection", async () => {
  const { lag, dialed, send, pass } = behindServer();
  const call = send("read", "?index=1");
  await pass(10_000);
  expect(call.outcome).toBeUndefined();
  lag.isForwarding = false;
  await pass(3000);
  expect([call.outcome, dialed.map(({ isClosed }) => isClosed)]).toEqual(["here", [true]]);
});

test("requests wait for an election, but not for a leader that stays away or is too old", async () => {
  const { core, dialed, send, pass } = behindServer();
  const outcomeAfter = async (ms, call = send("read")) => pass(ms).then(() => call.outcome);
  core.leader = undefined;
  const first = send("read");
  expect([await outcomeAfter(2900, first), await outcomeAfter(200, first), await outcomeAfter(0)]).toEqual([
    undefined,
    "here",
    "here",
  ]);
  core.leader = "old";
  await pass(300);
  dialed[0].events.onRejected(dialed[0], "refused-by-peer");
  dialed[0].close();
  expect([await outcomeAfter(0), await outcomeAfter(2000), dialed.length]).toEqual(["here", "here", 1]);
});

test("what a leader refuses runs here, unless that leader is leaving", async () => {
  const { dialed, send, pass } = behindServer();
  const calls = [send("write")];
  await pass();
  calls.push(send("write"));
  await pass();
  dialed[0].answer(1, 503);
  dialed[0].answer(2, MISDIRECTED);
  await pass(500);
  dialed[0].answer(3);
  await pass();
  expect(calls.map(({ outcome }) => outcome)).toEqual(["here", "a"]);
});

test("a heartbeat whose response was lost has an unknown outcome if no retry succeeds", async () => {
  const { dialed, send, pass } = behindServer();
  const call = send("heartbeat");
  await pass();
  dialed[0].close();
  for (let round = 0; round < 100; round += 1) {
    await pass(100);
    const last = dialed.at(-1);
    if (!last.isClosed && last.requests.length > 0) last.answer(last.requests.at(-1).number, MISDIRECTED);
  }
  expect(call.outcome).toBe("outcome_unknown");
});

test("a leader with another ACL mode gets no further request", async () => {
  const { dialed, send, pass } = behindServer();
  send("read");
  await pass();
  dialed[0].answer(1, OTHER_ACL_MODE);
  await pass();
  const call = send("heartbeat");
  await pass();
  expect([call.outcome, dialed[0].requests.length]).toEqual(["here", 1]);
});

test("a burst reaches the leader only up to the limits", async () => {
  const { dialed, sender, send, pass } = behindServer();
  const queries = [];
  for (let count = 0; count < 1100; count += 1) {
    for (const query of ["", "?index=1"]) send("read", query);
    queries.push(sender.resolve(EMPTY_BYTES));
  }
  await pass(1000);
  const [leader] = dialed;
  expect([leader.requests.length, leader.callCount]).toEqual([1024 + 2, 256]);
  expect(new Set(await Promise.all(queries))).toEqual(new Set([undefined]));
  leader.answer(1);
  await pass();
  for (const [queuedBytes, outcome] of [
    [17 * 2 ** 20, "here"],
    [0, undefined],
  ]) {
    leader.queuedBytes = queuedBytes;
    const call = send("read");
    await pass();
    expect(call.outcome).toBe(outcome);
  }
});

test("neither another node's request takes the detour, nor one that may have written", () => {
  const { detour, send } = behindServer();
  const { routed } = send("write");
  const kinds = ["client", "peer", "client-agent", "follower"];
  expect(kinds.filter((kind) => detour.takes({ ...routed, origin: { kind } }))).toEqual(["client"]);
  const countsFor = (cause) =>
    [0, 1, 2].filter((writeCount) => detour.takesFailed(routed, { caller: { writeCount } }, cause));
  expect(countsFor(readFailure({ kind: "behind" }))).toEqual([0]);
  expect(countsFor(writeFailure({ kind: "refused", refusal: { kind: "outdated" } }))).toEqual([0, 1]);
  expect(countsFor(writeFailure({ kind: "unknown", reason: "" }))).toEqual([]);
});

test("the TypeScript client leaves a server that has forwarded its request", async () => {
  const ages = { "http://a": "0", "http://b": "0" };
  const probe = async (url) =>
    Response.json(
      { status: "alive" },
      { headers: { "x-konsul-index": "1", "x-konsul-last-contact": ages[new URL(url).origin] } },
    );
  const agents = new AgentList(Object.keys(ages), probe);
  const choose = async () => agents.choose(new AbortController().signal, 60_000);
  expect(await choose()).toBe("http://a");
  ages["http://a"] = "5000";
  agents.noteAge(new Headers({ [SERVED_BY_HEADER]: "b", "x-konsul-last-contact": "0" }));
  expect(await choose()).toBe("http://b");
});
