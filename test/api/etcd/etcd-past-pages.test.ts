// Pages and counts at an earlier revision are the present rows, corrected by the changes since.
import { afterEach, expect, test } from "bun:test";
import * as M from "../../../src/api/etcd/messages.ts";
import { createPrng, fromUtf8, utf8 } from "../../../src/base/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { startAgent, stopAgents } from "../agent.ts";
import { connect } from "../etcd-client.ts";

afterEach(stopAgents);

test("a range at an earlier revision is what it was then, alone and in a transaction (seed 8)", async () => {
  const [port] = freePorts(1);
  await startAgent({ "etcd.port": port });
  const client = connect(`http://127.0.0.1:${port}`);
  const range = async (request) => client.ask("KV/Range", [M.RangeRequest, M.RangeResponse], request);
  const txn = async (...success) => client.ask("KV/Txn", [M.TxnRequest, M.TxnResponse], { success });
  const random = createPrng(8);
  const anyKey = () => utf8(`k/${random.between(10, 60)}`);
  const asked = [];
  for (let round = 0; round < 120; round += 1) {
    const value = new Uint8Array(random.pick([0, 3, 3, 20_000])).fill(round);
    const deletion = { key: anyKey(), ...(random.chance(0.1) ? { range_end: anyKey() } : {}) };
    const put = { request_put: { key: anyKey(), value } };
    const { header } = await txn(round > 20 && random.chance(0.3) ? { request_delete_range: deletion } : put);
    const request = {
      key: random.chance(0.5) ? utf8("k/") : anyKey(),
      range_end: random.chance(0.6) ? utf8("k0") : anyKey(),
      limit: random.pick([0, 1, 5]),
      sort_order: random.between(0, 2),
      sort_target: random.pick([0, 0, 0, 2, 3]),
      count_only: random.chance(0.2),
    };
    const { kvs, count, more } = await range(request);
    asked.push({ request: { ...request, revision: header.revision }, found: { kvs, count, more } });
  }
  expect(asked.filter(({ found }) => found.more).length).toBeGreaterThan(10);
  for (const { request, found } of asked) {
    expect(await range(request)).toMatchObject(found);
    expect((await txn({ request_range: request })).responses[0].response_range).toMatchObject(found);
  }
  client.close();
});

test("later pages of a revision are exact beside writes, and show no value that was erased meanwhile", async () => {
  const [port] = freePorts(1);
  const agent = await startAgent({ "etcd.port": port });
  const client = connect(`http://127.0.0.1:${port}`);
  const put = async (key, value) => (await agent.call(`PUT /kv/k/${key}`, value)).status;
  const range = async (request) => client.ask("KV/Range", [M.RangeRequest, M.RangeResponse], request);
  for (const key of "abcde") await put(key, "old");
  const { revision } = (await range({ key: utf8("k/a") })).header;
  for (const key of "abdx") await put(key, "new");
  const page = async (from) => {
    const { kvs, count, more } = await range({ key: utf8(from), range_end: utf8("k0"), limit: 2, revision });
    return [kvs.map(({ key, value }) => `${fromUtf8(key)}=${fromUtf8(value)}`).join(), count, more];
  };
  expect(await page("k/")).toEqual(["k/a=old,k/b=old", 5, true]);
  await put("c", "new");
  await agent.call("DELETE /kv/k/e");
  expect(await page("k/c")).toEqual(["k/c=old,k/d=old", 3, true]);
  expect(await page("k/e")).toEqual(["k/e=old", 1, false]);
  expect((await agent.call("DELETE /kv/k/d?history")).status).toBe(200);
  const erased = await range({ key: utf8("k/c"), range_end: utf8("k0"), limit: 2, revision });
  expect(JSON.stringify(erased)).toContain("compacted");
  client.close();
});
