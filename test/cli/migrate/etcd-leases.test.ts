import { afterEach, expect, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { ETCD } from "../../conformance/etcd/server.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { hasSwitches, holding, startPair, withPort } from "./etcd.ts";

afterEach(stopAgents);

const TIMEOUT_MS = 120_000;
const namesAt = async (client) => (await client.keys()).map(({ key }) => key);

test(
  "leases keep their IDs and granted TTLs, with or without keys, and the shortest TTL is the time to switch",
  async () => {
    await using pair = await startPair();
    const ttls = { "9223372036854775807": 600, "9007199254740993": 9_000_000_000, "-5": 700, "7": 300 };
    for (const [id, ttl] of Object.entries(ttls)) await pair.etcd.grant(id, ttl);
    for (const id of Object.keys(ttls)) if (id !== "7") await pair.etcd.put(`key${id}`, "v", id);
    const { code, problems } = await pair.run();
    expect([code, problems]).toEqual([
      0,
      expect.stringContaining("4 leases were copied or renewed. The shortest TTL is 300 s"),
    ]);
    for (const [id, ttl] of Object.entries(ttls)) expect([id, await pair.next.renew(id)]).toEqual([id, ttl]);
    expect((await pair.next.keys()).filter(({ key, lease }) => key === `key${lease}`)).toHaveLength(3);
  },
  TIMEOUT_MS,
);

test(
  "keys are copied byte for byte, also those that no path can name",
  async () => {
    await using pair = await startPair();
    const keys = [
      "\0",
      "dir\0file",
      "\xff\xfe",
      "a\xc3",
      "\xef\xbf\xbd",
      "\xef\xbf\xbd00",
      "a/../b",
      ".",
      "k".repeat(4096),
    ];
    for (const key of keys) await pair.etcd.put(key, key);
    expect(await pair.migrate()).toMatchObject({ code: 0, written: keys.length });
    expect(new Map((await pair.next.keys()).map(({ key, value }) => [key, value]))).toEqual(
      new Map(keys.map((key) => [key, key])),
    );
    await pair.etcd.delete("dir\0file");
    expect(await pair.migrate()).toMatchObject({ code: 0, written: 0, same: keys.length - 1, deleted: 1 });
  },
  TIMEOUT_MS,
);

test.if(requires(["etcd", ETCD !== null]))(
  "a key that is too long is named, and its neighbours are copied",
  async () => {
    await using pair = await startPair();
    for (const key of ["a", "k".repeat(5000), "z"]) await pair.etcd.put(key, "v");
    expect(await pair.migrate()).toMatchObject({
      code: 1,
      written: 2,
      failures: [expect.stringContaining("k".repeat(5000))],
    });
  },
  TIMEOUT_MS,
);

test(
  "without etcd's port, plain keys follow etcd, and the run fails for each other key",
  async () => {
    await using pair = await startPair({});
    await pair.etcd.grant("1", 600);
    for (const key of ["a", "b", "c", "bin\0ary", "x/../y"]) await pair.etcd.put(key, "1");
    await pair.etcd.put("large", "x".repeat(600_000));
    await pair.etcd.put("leased", "1", "1");
    const { failures, ...first } = await pair.migrate();
    expect(first).toMatchObject({ code: 1, written: 4, leases: 0, shortest_ttl_seconds: null });
    expect((await pair.agent.call("GET /kv/bin\uFFFD00ary?raw")).text).toBe("1");
    for (const name of ["x/../y", "large", "leased"])
      expect(failures.find((line) => line.includes(`"${name}"`))).toContain("set etcd.port");
    await pair.etcd.put("a", "2");
    await pair.etcd.delete("b");
    expect(await pair.migrate()).toMatchObject({ code: 1, written: 1, same: 2, deleted: 1 });
  },
  TIMEOUT_MS,
);

test(
  "no key is attached to a lease of Konsul's own with the same ID, and that lease stays",
  async () => {
    await using pair = await startPair();
    for (const client of [pair.etcd, pair.next]) await client.grant("255", 600);
    await pair.etcd.put("theirs", "1", "255");
    await pair.next.put("own", "1", "255");
    const failures = [expect.stringMatching(/already has a lease.*"theirs"$/), expect.stringMatching(/"ff"$/)];
    for (let run = 0; run < 2; run += 1) expect(await pair.migrate()).toMatchObject({ code: 1, failures });
    await pair.etcd.revoke("255");
    expect(await pair.migrate()).toMatchObject({ code: 0 });
    expect(await namesAt(pair.next)).toEqual(["own"]);
  },
  TIMEOUT_MS,
);

test(
  "a token copies the keys that it may write, and the run names the others",
  async () => {
    await using pair = await startPair({ ...withPort(), "acl.enabled": true, "acl.initial_management_token": "root" });
    const root = { "x-konsul-token": "root" };
    const Rules =
      'key_prefix "app/" { policy = "write" } key_prefix "konsul/" { policy = "write" } session_prefix "" { policy = "write" }';
    await pair.agent.call("PUT /v1/acl/policy", { Name: "app", Rules }, root);
    const { SecretID } = (await pair.agent.call("PUT /v1/acl/token", { Policies: [{ Name: "app" }] }, root)).body;
    await pair.etcd.grant("1", 600);
    for (const prefix of ["app/", "other/"]) {
      await pair.etcd.put(`${prefix}plain`, "1");
      await pair.etcd.put(`${prefix}leased`, "1", "1");
    }
    const failures = [
      expect.stringMatching(/have leases.*revisions do not continue/),
      expect.stringMatching(/permission denied.*"other\/leased", "other\/plain"$/),
    ];
    expect(await pair.migrate("--token", SecretID)).toMatchObject({ code: 1, written: 2, failures });
    expect(await pair.migrate("--token", "root")).toMatchObject({ code: 0, written: 4 });
    expect(await pair.next.keys()).toEqual(await pair.etcd.keys());
  },
  TIMEOUT_MS,
);

/** A run after the copy of the holder's lease has expired. */
async function runAfterExpiry() {
  await using pair = await startPair();
  await pair.etcd.grant("1", 10);
  using _ = holding(pair.etcd, "1");
  await pair.etcd.grant("2", 600);
  for (const key of ["free/1", "free/2", "used/1", "used/2", "taken/1"]) await pair.etcd.put(key, "", key.slice(-1));
  expect(await pair.migrate()).toMatchObject({ code: 0, written: 5, shortest_ttl_seconds: 10 });
  await pair.next.grant("3", 600);
  await pair.next.put("used/3", "", "3");
  await until("the copy has expired", async () => pair.next.ttl("1"), { equals: 0 });
  await pair.next.put("taken/3", "", "3");
  return { ...(await pair.migrate()), names: await namesAt(pair.next) };
}

test(
  "an expired copy comes back ahead of its waiters, unless Konsul's clients use the lock",
  async () => {
    let result = await runAfterExpiry();
    for (let stalls = 0; stalls < 5 && hasSwitches(result); stalls += 1) result = await runAfterExpiry();
    expect(hasSwitches(result)).toBe(false);
    expect(result).toMatchObject({
      code: 1,
      failures: [
        expect.stringMatching(/one holder in etcd .*: "taken\/", "used\/"$/),
        expect.stringMatching(/overtake\): "taken\/1", "used\/1"$/),
      ],
    });
    const queueOf = (prefix: string) => result.names.filter((name) => name.startsWith(prefix));
    expect(queueOf("used/")).toEqual(["used/2", "used/3"]);
    expect(queueOf("free/")).toEqual(["free/1", "free/2"]);
  },
  3 * TIMEOUT_MS,
);

test(
  "a holder that has switched keeps its keys when its lease expires in etcd, also against a rival there",
  async () => {
    await using pair = await startPair();
    await pair.etcd.grant("1", 10);
    {
      using _ = holding(pair.etcd, "1");
      for (const key of ["lock/1", "leader"]) await pair.etcd.put(key, "one", "1");
      await pair.migrate();
    }
    using _ = holding(pair.next, "1");
    const before = await pair.next.keys();
    await until("it has expired in etcd", async () => pair.etcd.ttl("1"), { equals: 0 });
    expect(await pair.migrate()).toMatchObject({ code: 0, deleted: 0 });
    await pair.etcd.grant("2", 600);
    await pair.etcd.put("leader", "two", "2");
    expect(await pair.migrate()).toMatchObject({
      code: 1,
      failures: [expect.stringMatching(/has switched .*"leader"$/)],
    });
    expect(await pair.next.keys()).toEqual(before);
  },
  TIMEOUT_MS,
);

test(
  "a run renews the copies, and leaves what was revoked in Konsul to --overwrite",
  async () => {
    await using pair = await startPair();
    for (const id of ["1", "2"]) {
      await pair.etcd.grant(id, 600);
      await pair.etcd.put(`lock/${id}`, "", id);
    }
    await pair.migrate();
    const left = async () => Number((await pair.next.call("lease/timetolive", { ID: "2" })).TTL);
    await until("the copy has aged", left, { is: (seconds) => seconds <= 596 });
    await pair.next.revoke("1");
    const startedAt = Date.now();
    expect(await pair.migrate()).toMatchObject({ code: 0, written: 0, leases: 1 });
    expect(await left()).toBeGreaterThanOrEqual(599 - (Date.now() - startedAt) / 1000);
    expect([(await pair.migrate()).written, await namesAt(pair.next)]).toEqual([0, ["lock/2"]]);
    expect(await pair.migrate("--overwrite")).toMatchObject({ code: 0, leases: 2 });
    expect(await namesAt(pair.next)).toEqual(["lock/1", "lock/2"]);
  },
  TIMEOUT_MS,
);
