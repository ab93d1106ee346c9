import { afterEach, describe, expect, test } from "bun:test";
import { PutRequest, PutResponse, WatchRequest, WatchResponse } from "../../../src/api/etcd/messages.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents, temporaryFolder } from "../agent.ts";
import { connect, under } from "../etcd-client.ts";

afterEach(stopAgents);

const WATCH = [WatchRequest, WatchResponse];

async function start(settings = {}) {
  const [port] = freePorts(1);
  const agent = await startAgent({ "etcd.port": port, data_dir: temporaryFolder(), ...settings });
  return { ...agent, client: connect(`http://127.0.0.1:${port}`) };
}

const put = async (agent, count, from = 0) =>
  Promise.all(Array.from({ length: count }, async (_, at) => agent.call(`PUT /kv/a/${from + at}`, "v")));

describe("progress notices", () => {
  test.each([
    ["from now on", {}],
    ["from an old revision", { start_revision: 1 }],
    ["from an old revision, with the rows before", { start_revision: 1, prev_kv: true }],
  ])("never overtake an event, for watches %s", async (_, terms) => {
    const agent = await start();
    await put(agent, 200);
    let [progress, newest, events, overtaken] = [0, 0, 0, 0];
    const answers = [];
    const watch = agent.client.stream("Watch/Watch", WATCH, (answer) => {
      answers.push(answer);
      if (answer.watch_id === -1) progress = Math.max(progress, answer.header.revision);
      for (const { kv } of answer.events) {
        events += 1;
        newest = Math.max(newest, kv.mod_revision);
        if (kv.mod_revision <= progress) overtaken += 1;
      }
      // The next question comes while other changes are on their way.
      if (answer.watch_id === -1 || answer.created) watch.send({ progress_request: {} });
    });
    watch.send({ create_request: { ...under("a/"), ...terms } });
    watch.send({ create_request: { ...under("a/1"), ...terms } });
    await until("both watches are created", () => answers.filter(({ created }) => created).length, {
      is: (latest) => latest >= 2,
    });
    for (let round = 0; round < 10; round += 1) await put(agent, 20, round * 20);
    const last = Number((await agent.call("GET /kv/a/199")).headers.get("x-konsul-index"));
    await until("the watch reports progress", () => progress, { is: (seen) => seen >= last });
    expect([overtaken, newest]).toEqual([0, last]);
    expect(events).toBeGreaterThan(200);
  });
});

test("a watch ends when a backup takes the place of the state: its client must read everything again", async () => {
  const agent = await start();
  await put(agent, 5);
  const backup = new Uint8Array(await (await fetch(`${agent.url}/snapshot`)).arrayBuffer());
  const answers = [];
  const watch = agent.client.stream("Watch/Watch", WATCH, (answer) => answers.push(answer));
  watch.send({ create_request: under("a/") });
  await until("the next response arrives", () => answers.length, { is: (latest) => latest >= 1 });
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  await until("the next response arrives", () => answers.length, { is: (latest) => latest >= 2 });
  expect(answers[1]).toMatchObject({ canceled: true, watch_id: answers[0].watch_id });
  const { compact_revision } = answers[1];
  expect(compact_revision).toBeGreaterThan(answers[0].header.revision);
  // All keys have new revisions, so whoever was away meanwhile must read again, too. Behind that, watches begin anew.
  watch.send({ create_request: { ...under("a/"), start_revision: answers[0].header.revision + 1 } });
  await until("the next response arrives", () => answers.length, { is: (latest) => latest >= 4 });
  expect(answers[3]).toMatchObject({ canceled: true, compact_revision });
  watch.send({ create_request: { ...under("a/"), start_revision: compact_revision } });
  await until("the next response arrives", () => answers.length, { is: (latest) => latest >= 5 });
  await put(agent, 1);
  await until("the next response arrives", () => answers.length, { is: (latest) => latest >= 6 });
  expect(answers[5].events).toHaveLength(1);
});

test.each([
  ["", 60, {}],
  [" with the rows before", 40, { prev_kv: true }],
])("a watch%s whose client reads slowly is not cut off, and misses and repeats nothing", async (_, count, terms) => {
  const agent = await start();
  const value = new Uint8Array(500 * 1024).fill(7);
  const write = async (times) => {
    for (let at = 0; at < times; at += 20)
      await Promise.all(Array.from({ length: 20 }, async (__, key) => agent.call(`PUT /kv/a/${key}`, value)));
  };
  // More than the server sends ahead.
  await write(count);
  const revisions = [];
  const watch = agent.client.stream("Watch/Watch", WATCH, ({ events }) => {
    if (events.length > 0 && revisions.length === 0) watch.pause();
    revisions.push(...events.map(({ kv }) => kv.mod_revision));
  });
  let end;
  void watch.ended.then((outcome) => (end = outcome));
  watch.send({ create_request: { ...under("a/"), start_revision: 1, ...terms } });
  await until("the revisions arrive", () => revisions.length, { is: (latest) => latest !== 0 });
  // What happens while it reads nothing comes, too.
  await write(20);
  watch.resume();
  await until("the revisions arrive", () => revisions.length >= count + 20 || end !== undefined);
  expect([end, revisions.length]).toEqual([undefined, count + 20]);
  expect(revisions).toEqual([...new Set(revisions)].toSorted((a, b) => a - b));
});

/** A stream with the watches 0 on `b/1` and 1 on `a/`. `permit` sets what its token may do below `a/`. */
async function startWatchesWithToken() {
  const granted = ["read", "list"];
  const [port] = freePorts(1);
  const agent = await startAgent({ "etcd.port": port, "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  const permit = async (capabilities) => {
    const own = capabilities.length === 0 ? [] : [{ resource: "kv", prefix: "a/", capabilities }];
    const rules = [...own, { resource: "kv", prefix: "b/", capabilities: granted }];
    expect((await agent.call("PUT /acl/policies/p", { rules }, root)).status).toBe(200);
  };
  await permit(granted);
  const { secret } = (await agent.call("POST /acl/tokens", { policies: ["p"] }, root)).body;
  const responses = [];
  const watch = connect(`http://127.0.0.1:${port}`, secret).stream("Watch/Watch", WATCH, (one) => responses.push(one));
  const stream = { isEnded: false };
  void watch.ended.then(() => (stream.isEnded = true));
  for (const prefix of ["b/1", "a/"]) watch.send({ create_request: under(prefix) });
  await until("both watches are created", () => responses.length === 2);
  const write = async (key, value = "v") => agent.call(`PUT /kv/${key}`, value, root);
  const events = () => responses.flatMap((one) => one.events);
  return { watch, stream, responses, events, permit, write };
}

test.each([
  ["denied", "c/", []],
  ["a repetition", "a/", []],
  ["allowed", "b/", ["read"]],
])("a watch ends with its permission, also if the next watch of its stream is %s", async (_, next, left) => {
  const { watch, stream, responses, events, permit, write } = await startWatchesWithToken();
  await permit(left);
  watch.send({ create_request: under(next) });
  await until("the request is handled", () => stream.isEnded || responses.length === 4);
  await write("a/secret");
  await write("b/1");
  await until("the stream ends or delivers", () => stream.isEnded || events().length > 0);
  expect(stream.isEnded).toBe(false);
  expect(new Set(events().map(({ kv }) => Buffer.from(kv.key).toString()))).toEqual(new Set(["b/1"]));
  const cancelled = responses.filter(({ watch_id, canceled }) => watch_id === 1 && canceled);
  expect(cancelled).toMatchObject([{ cancel_reason: expect.stringContaining("permission denied") }]);
});

test("responses that wait for a slow client are dropped when one of its watches loses its permission", async () => {
  const { watch, stream, events, permit, write } = await startWatchesWithToken();
  const count = 40;
  watch.pause();
  for (let at = 0; at < count; at += 1) await write(`a/${at}`, "v".repeat(400_000));
  await permit([]);
  await write("b/1");
  watch.resume();
  await until(
    "the stream ends or catches up",
    () => stream.isEnded || events().some(({ kv }) => kv.value.length === 1),
  );
  expect(stream.isEnded).toBe(true);
  expect([(await watch.ended)["grpc-status"], events().length < count]).toEqual(["14", true]);
});

test("a stream no longer needs the permission of a cancelled watch", async () => {
  const { watch, stream, responses, events, permit, write } = await startWatchesWithToken();
  watch.send({ cancel_request: { watch_id: 1 } });
  await until("the watch is cancelled", () => responses.length === 3);
  await permit([]);
  await write("b/1");
  await until("the stream ends or delivers", () => stream.isEnded || events().length > 0);
  expect([stream.isEnded, events().length]).toEqual([false, 1]);
});

test("watches continue across an index advance, and resume after it from the history", async () => {
  const settings = { data_dir: temporaryFolder() };
  const to = 5_000_000;
  const watchFrom = ({ client }, start_revision) => {
    const responses = [];
    const watch = client.stream("Watch/Watch", WATCH, (one) => responses.push(one));
    watch.send({ create_request: { ...under("a/"), start_revision, prev_kv: true } });
    return responses;
  };
  const revisionsOf = async (responses, count) => {
    const revisions = () => responses.flatMap(({ events }) => events.map(({ kv }) => kv.mod_revision));
    return until("the events arrive", revisions, { is: ({ length }) => length >= count });
  };
  const agent = await start(settings);
  const write = async () => (await agent.call("PUT /kv/a/0", "v")).body.modify_index;
  const first = await write();
  const live = watchFrom(agent, first);
  await revisionsOf(live, 1);
  expect((await agent.call(`POST /cluster/advance-index?to=${to}`)).status).toBe(200);
  const later = [await write(), await write()];
  expect(later[0]).toBeGreaterThan(to);
  expect(await revisionsOf(live, 3)).toEqual([first, ...later]);
  await agent.stop();
  const restarted = await start(settings);
  expect(await revisionsOf(watchFrom(restarted, to), 2)).toEqual(later);
  const old = watchFrom(restarted, first);
  await until("the watch is cancelled", () => old.length === 2);
  expect(old[1]).toMatchObject({ canceled: true, compact_revision: to });
});

test("a watch that resumes gets the previous value, unless history.exclude covers the key", async () => {
  const agent = await start({ "history.exclude": ["secret/"] });
  const resume = async (name: string) => {
    const key = Buffer.from(name);
    await agent.call(`PUT /kv/${name}`, "old");
    const value = Buffer.from("new");
    const { header } = await agent.client.ask("KV/Put", [PutRequest, PutResponse], { key, value });
    const responses = [];
    const watch = agent.client.stream("Watch/Watch", WATCH, (response) => responses.push(response));
    watch.send({ create_request: { key, start_revision: header.revision, prev_kv: true } });
    return until("the watch has a result", () => responses.find(({ created }) => !created));
  };
  expect(Buffer.from((await resume("plain/a")).events[0].prev_kv.value).toString()).toBe("old");
  expect(await resume("secret/a")).toMatchObject({ canceled: true, events: [] });
});
