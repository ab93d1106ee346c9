// An operation of several writes completes when its client disconnects after the first.
import { afterAll, afterEach, expect, mock, spyOn, test } from "bun:test";
import { KEYS_DELETED_IN_STEP } from "../../src/fsm/index.ts";
import { Replica } from "../../src/replica/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterAll(stopAgents);
afterEach(() => mock.restore());

const agent = await startAgent({ "etcd.port": freePorts(1)[0] });

const isCancelled = (confirm) => Promise.try(confirm).then(() => false, Boolean);

/** Disconnects after the first write. `fakeResults` are returned in place of writes before that one. */
async function sendAndDisconnect(request: string, body?: object, fakeResults: object[] = []): Promise<void> {
  const client = new AbortController();
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its replica
  const { write } = Replica.prototype;
  spyOn(Replica.prototype, "write").mockImplementation(async function (command, options) {
    if (options?.confirm === undefined || client.signal.aborted) return write.call(this, command, options);
    if (fakeResults.length > 0) return { kind: "done", result: fakeResults.shift() };
    const outcome = await write.call(this, command, options);
    client.abort();
    await until("the server notices the disconnection", async () => isCancelled(options.confirm));
    return outcome;
  });
  const [method, path] = request.split(" ");
  const sent = fetch(agent.url + path, { method, body: JSON.stringify(body), signal: client.signal });
  expect(
    await sent.then(
      ({ status }) => status,
      ({ name }) => name,
    ),
  ).toBe("AbortError");
}

test("a service is registered and deregistered with its sidecar", async () => {
  const count = async () => Object.keys((await agent.call("GET /v1/agent/services")).body).length;
  await sendAndDisconnect("PUT /v1/agent/service/register", { Name: "web", Port: 80, Connect: { SidecarService: {} } });
  await until("both are registered", count, { equals: 2 });
  mock.restore();
  await sendAndDisconnect("PUT /v1/agent/service/deregister/web");
  await until("both are deregistered", count, { equals: 0 });
});

test.each([
  ["DELETE /kv/a?recurse&limit=10000", undefined, []],
  ["DELETE /v1/kv/a?recurse", undefined, []],
  ["POST /v3/kv/deleterange", { key: btoa("a"), range_end: btoa("b") }, [{ kind: "etcd-refused", reason: "too-many" }]],
])("%s deletes all keys of a range that takes several entries", async (request, body, fakeResults) => {
  for (let from = 0; from <= KEYS_DELETED_IN_STEP; from += 64) {
    const operations = Array.from({ length: 64 }, (_, at) => ({ KV: { Verb: "set", Key: `a${from + at}` } }));
    expect((await agent.call("PUT /v1/txn", operations)).status).toBe(200);
  }
  await sendAndDisconnect(request, body, fakeResults);
  await until("no key is left", async () => (await agent.call("GET /v1/kv/a?keys")).status, { equals: 404 });
});
