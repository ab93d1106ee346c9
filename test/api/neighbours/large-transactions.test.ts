import { afterEach, expect, spyOn, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { call, startAgent, startCluster, stopAgents } from "../agent.ts";

afterEach(stopAgents);

const op = (Verb: string, Key: string) => ({ KV: { Verb, Key } });

test("a large get-tree gives the same results in steps as in a writing transaction, at the leader and at a follower", async () => {
  const { leader, followers, untilApplied } = await startCluster();
  for (let from = 0; from < 1250; from += 125)
    await leader.call(
      "PUT /v1/txn",
      Array.from({ length: 125 }, (_, at) => op("set", `tree/${from + at}`)),
    );
  await untilApplied();
  const reads = [op("get", "tree/7"), op("get-tree", "tree/"), op("get-tree", "none/"), op("get-or-empty", "absent")];
  const responses = await Promise.all(
    [leader, followers[0], followers[0]].flatMap((agent) => [
      agent.call("PUT /v1/txn", reads),
      agent.call("PUT /v1/txn", [...reads, op("delete", "absent")]),
    ]),
  );
  const [{ body, text }] = responses;
  expect([body.Results.length, text, new Set(responses.map((one) => one.text)).size]).toEqual([
    1252,
    JSON.stringify(body),
    1,
  ]);
  for (const operations of [reads, [op("get-tree", "none/")]]) {
    const pretty = await leader.call("PUT /v1/txn?pretty", operations);
    expect(pretty.text).toBe(`${JSON.stringify(pretty.body, null, 4)}\n`);
  }
  const failed = await leader.call("PUT /v1/txn", [op("get-tree", "tree/"), op("get", "absent")]);
  expect(failed).toMatchObject({ status: 409, body: { Results: null, Errors: [{ OpIndex: 1 }] } });
  const changed = [op("delete", "tree/0"), op("set", "tree/00"), op("get-tree", "tree/0")];
  expect((await leader.call("PUT /v1/txn", changed)).body.Results.map(({ KV }) => KV.Key)).toEqual([
    "tree/00",
    "tree/00",
  ]);
});

test("reading transactions that scan in one go each get a turn of the event loop, in Consul's and etcd's API", async () => {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  const keys = ["large/1", "large/2", "large/3"];
  for (const key of keys) await agent.call(`PUT /v1/kv/${key}`, "x".repeat(400_000));
  const { fsm } = agent.replica();
  const readOnlyTxn = fsm.readOnlyTxn.bind(fsm);
  let [countInTurn, most] = [0, 0];
  spyOn(fsm, "readOnlyTxn").mockImplementation((txn) => {
    most = Math.max(most, (countInTurn += 1));
    setImmediate(() => (countInTurn = 0));
    return readOnlyTxn(txn);
  });
  const compare = [{ key: btoa("large/"), range_end: btoa("large0"), target: "MOD", result: "GREATER" }];
  const checks = [...keys, ...keys].map((key) => op("get", key));
  const responses = await Promise.all(
    Array.from({ length: 6 }, () => [
      call(agent.etcd, "POST /v3/kv/txn", { compare }),
      agent.call("PUT /v1/txn", checks),
    ]).flat(),
  );
  expect([responses.filter(({ status }) => status === 200).length, responses[0].body.succeeded, most]).toEqual([
    12,
    true,
    1,
  ]);
});
