// The numbers that etcd's clients compare, and what a run does where it cannot keep them.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { konsul } from "../command.ts";
import { hold, startPair } from "./etcd.ts";

afterEach(stopAgents);
setDefaultTimeout(120_000);

const keysUnder = async (client, prefix = "job/") => (await client.keys()).filter(({ key }) => key.startsWith(prefix));
const queueAt = async (client) => (await keysUnder(client)).map(({ key }) => key);
const failingFor = (pattern: RegExp) => ({
  code: 1,
  failures: expect.arrayContaining([expect.stringMatching(pattern)]),
});

test("a comparison of the version has the same result as in etcd, also after a repeated run", async () => {
  await using pair = await startPair();
  const { etcd, next } = pair;
  const writesAt = async (version: number) => {
    const compare = [{ key: btoa("a"), target: "VERSION", result: "EQUAL", version }];
    const success = [{ request_put: { key: btoa("a"), value: btoa("v") } }];
    return (await next.call("kv/txn", { compare, success })).succeeded === true;
  };
  for (const key of ["a", "a", "b", "c"]) await etcd.put(key, "v");
  expect(await pair.migrate()).toMatchObject({ code: 0, differences: [] });
  expect(await writesAt(1)).toBe(false);

  // Only the numbers change.
  await etcd.delete("b");
  for (const key of ["a", "a", "b"]) await etcd.put(key, "v");
  expect(await pair.migrate()).toMatchObject({ code: 0, written: 2, same: 1 });
  expect(await next.keys()).toEqual(await etcd.keys());

  expect(await writesAt(4)).toBe(true);
  expect(await pair.migrate()).toMatchObject({ code: 0, written: 0 });
  expect([await writesAt(4), await writesAt(5)]).toEqual([false, true]);
});

test("no copy overtakes a candidate that joins in Konsul just before the write, even with --overwrite", async () => {
  await using pair = await startPair();
  await hold(pair.etcd, "1", ["job/1", "other/1"]);
  await pair.next.grant("2", 600);
  let joined;
  await using relay = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const body = (await request.text()) || undefined;
      if (pathname === "/v3/kv/copy" && body?.includes(btoa("job/1"))) joined ??= await pair.next.put("job/2", "", "2");
      return fetch(pair.agent.url + pathname + search, {
        method: request.method,
        body,
        headers: { "accept-encoding": "identity" },
      });
    },
  });
  const { code, out } = await konsul(["migrate", "--from-etcd", pair.etcd.url, "--json"], { url: relay.url.origin });
  expect({ code, ...JSON.parse(out) }).toMatchObject({ ...failingFor(/could overtake\): "job\/1"$/), written: 1 });
  expect(await pair.migrate("--overwrite")).toMatchObject(failingFor(/could overtake\): "job\/1"$/));
  expect(await queueAt(pair.next)).toEqual(["job/2"]);
});

test("no copy overtakes the holder from another etcd", async () => {
  await using first = await startPair();
  await using second = await startPair();
  await hold(first.etcd, "1", ["a", "b", "job/1"]);
  await hold(second.etcd, "2", ["job/2"]);
  await first.migrate();
  expect(await second.migrate("--http-addr", first.agent.url)).toMatchObject(failingFor(/overtake\): "job\/2"$/));
  expect(await queueAt(first.next)).toEqual(["job/1"]);
});

test("Konsul's waiter does not get a lock whose new holder in etcd was left out", async () => {
  await using pair = await startPair();
  await hold(pair.etcd, "1", ["job/1"]);
  await pair.migrate();
  await hold(pair.next, "3", ["job/3"]);
  await pair.etcd.revoke("1");
  await hold(pair.etcd, "2", ["job/2"]);
  expect(await pair.migrate()).toMatchObject(failingFor(/overtake\): "job\/2"$/));
  expect(await queueAt(pair.next)).toEqual(["job/1", "job/3"]);
});
