// Locks and elections that the server carries out, as Java's client asks for them.
import { afterEach, expect, test } from "bun:test";
import { utf8 } from "../../../src/base/index.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents } from "../agent.ts";
import { connect, under } from "../etcd-client.ts";

afterEach(stopAgents);

const [LOCK, UNLOCK] = [
  [M.LockRequest, M.LockResponse],
  [M.UnlockRequest, M.OnlyHeader],
];
const CAMPAIGN = [M.CampaignRequest, M.CampaignResponse];
const LEADER = [M.LeaderRequest, M.LeaderResponse];
const PROCLAIM = [M.ProclaimRequest, M.OnlyHeader];

async function start(leases: readonly bigint[]) {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  const client = connect(agent.etcd);
  for (const ID of leases)
    await client.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { ID, TTL: 600 });
  const count = async (prefix: string) =>
    (await client.ask("KV/Range", [M.RangeRequest, M.RangeResponse], under(prefix))).count;
  return { agent, client, count };
}

test("a lock goes from holder to holder in the order in which they asked, and past those who went away", async () => {
  const { agent, client, count } = await start([1n, 2n, 3n, 4n]);
  const name = utf8("l");
  const order: string[] = [];
  const take = async (lease: bigint, by = client) =>
    by.ask("Lock/Lock", LOCK, { name, lease }).then((answer) => {
      order.push(Buffer.from(answer.key).toString());
      return answer;
    });
  const first = await take(1n);
  expect(await take(1n)).toMatchObject({ key: first.key });
  const gone = connect(agent.etcd);
  take(2n, gone).catch(() => undefined);
  await until("the next candidate is waiting", () => count("l/"), { is: (seen) => seen >= 2 });
  const [third, fourth] = [take(3n)];
  await until("the next candidate is waiting", () => count("l/"), { is: (latest) => latest >= 3 });
  const last = take(4n);
  await until("the next candidate is waiting", () => count("l/"), { is: (latest) => latest >= 4 });
  gone.close();
  await until("the candidate is gone", () => count("l/"), { is: (latest) => latest <= 3 });
  expect([order, fourth]).toEqual([["l/1", "l/1"], undefined]);
  await client.ask("Lock/Unlock", UNLOCK, { key: first.key });
  await third;
  // The end of its lease takes the lock away, too.
  await client.ask("Lease/LeaseRevoke", [M.LeaseIdMessage, M.OnlyHeader], { ID: 3n });
  await last;
  expect(order).toEqual(["l/1", "l/1", "l/3", "l/4"]);
  expect(await client.ask("Lock/Lock", LOCK, { name, lease: 3n })).toMatchObject({ code: 5 });
});

test("an election has one leader, whose values everybody hears, and who leads no more once it has resigned", async () => {
  const { client } = await start([1n, 2n]);
  const name = utf8("e");
  expect(await client.ask("Election/Leader", LEADER, { name })).toEqual({ code: 2, message: "election: no leader" });
  const values: string[] = [];
  const observed = client.stream("Election/Observe", LEADER, ({ kv }) => values.push(Buffer.from(kv.value).toString()));
  observed.send({ name });
  observed.end();
  const { leader } = await client.ask("Election/Campaign", CAMPAIGN, { name, lease: 1n, value: utf8("a") });
  await until("the leader is observed", () => values.at(-1), { equals: "a" });
  const next = client.ask("Election/Campaign", CAMPAIGN, { name, lease: 2n, value: utf8("b") });
  expect(await client.ask("Election/Proclaim", PROCLAIM, { leader, value: utf8("a2") })).toMatchObject({ header: {} });
  await until("the leader is observed", () => values.at(-1), { equals: "a2" });
  expect((await client.ask("Election/Leader", LEADER, { name })).kv).toMatchObject({ key: leader.key, lease: 1n });
  await client.ask("Election/Resign", [M.ResignRequest, M.OnlyHeader], { leader });
  expect((await next).leader).toMatchObject({ key: utf8("e/2"), lease: 2n });
  await until("the leader is observed", () => values.at(-1), { equals: "b" });
  expect(values).toEqual(["a", "a2", "b"]);
  expect(await client.ask("Election/Proclaim", PROCLAIM, { leader, value: utf8("a3") })).toEqual({
    code: 2,
    message: "election: not leader",
  });
  expect(await client.ask("Election/Proclaim", PROCLAIM, {})).toMatchObject({ code: 2 });
});

test("RangeStream gives in parts what Range gives at once, and refuses what etcd refuses", async () => {
  const { agent, client } = await start([]);
  const operations = Array.from({ length: 1200 }, (_, at) => ({ op: "set", key: `r/${at}`, value: "v" }));
  for (let at = 0; at < operations.length; at += 100)
    expect((await agent.call("POST /kv/txn", { operations: operations.slice(at, at + 100) })).status).toBe(200);
  const ask = async (terms) => {
    const parts = [];
    const type = [M.RangeRequest, M.RangeStreamResponse];
    const stream = client.stream("KV/RangeStream", type, ({ range_response }) => parts.push(range_response));
    stream.send({ ...under("r/"), ...terms });
    const outcome = terms.sort_order === undefined ? undefined : await stream.ended;
    // A client that asks on after a refusal disturbs nobody.
    if (outcome !== undefined) stream.send({});
    stream.end();
    return { outcome: outcome ?? (await stream.ended), parts };
  };
  for (const limit of [0, 1100, 3]) {
    const { parts } = await ask({ limit });
    const whole = await client.ask("KV/Range", [M.RangeRequest, M.RangeResponse], { ...under("r/"), limit });
    expect({ ...parts.at(-1), kvs: parts.flatMap(({ kvs }) => kvs) }).toEqual(whole);
    expect(parts.slice(0, -1).every(({ count, header }) => count === 0 && header === undefined)).toBe(true);
  }
  expect((await ask({ sort_order: 2 })).outcome["grpc-status"]).toBe("12");
});

test("candidates that one transaction has created get the lock in the order of their keys", async () => {
  const { client } = await start([1n, 2n, 3n]);
  const success = [3n, 1n, 2n].map((lease) => ({ request_put: { key: utf8(`l/${lease}`), lease } }));
  await client.ask("KV/Txn", [M.TxnRequest, M.TxnResponse], { success });
  const steps: string[] = [];
  const hold = async (lease: bigint) => {
    const { key } = await client.ask("Lock/Lock", LOCK, { name: utf8("l"), lease });
    steps.push(`${lease} holds`);
    const { kv } = await client.ask("Election/Leader", LEADER, { name: utf8("l") });
    steps.push(`${Buffer.from(kv.key).toString()} leads`);
    await client.ask("Lock/Unlock", UNLOCK, { key });
  };
  await Promise.all([3n, 2n, 1n].map(hold));
  expect(steps).toEqual(["1 holds", "l/1 leads", "2 holds", "l/2 leads", "3 holds", "l/3 leads"]);
});
