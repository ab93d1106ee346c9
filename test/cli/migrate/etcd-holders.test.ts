// Locks and leader keys while some clients use etcd, and others Konsul.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { afterCopy, hold, holding, startPair } from "./etcd.ts";

afterEach(stopAgents);
setDefaultTimeout(120_000);

const holdersAt = async (client) => (await client.keys()).map(({ key, lease }) => `${key} ${lease}`);
const failingFor = (...patterns: RegExp[]) => ({
  code: 1,
  failures: patterns.map((one) => expect.stringMatching(one)),
});

test("a lock with a holder on each side fails the run, and a service registry does not", async () => {
  await using pair = await startPair();
  const keysOf = (id: number) => [`job/${id.toString(16)}`, `ks/locks/${id}`, `block.rpc/${id}`, `members/host-${id}`];
  await hold(pair.next, "300", keysOf(300));
  await hold(pair.etcd, "100", keysOf(100));
  expect(await pair.migrate()).toMatchObject(
    failingFor(/one holder in etcd .*: "job\/", "ks\/locks\/"$/, /overtake\): "job\/64", "ks\/locks\/100"$/),
  );
  for (const key of keysOf(300).slice(0, 2)) await pair.next.delete(key);
  expect(await pair.migrate()).toMatchObject({ code: 0 });
});

test("a key on a lease of each side fails the run, and is copied once Konsul's client releases it", async () => {
  await using pair = await startPair();
  await hold(pair.etcd, "1", ["leader"]);
  await hold(pair.etcd, "2", ["renewed"], 15);
  using _ = holding(pair.etcd, "2");
  await hold(pair.next, "3", ["renewed", "leader"]);
  expect(await pair.migrate()).toMatchObject(failingFor(/on one lease in etcd .*: "leader", "renewed"$/));
  await pair.next.revoke("3");
  expect(await pair.migrate()).toMatchObject({ code: 0 });
  expect(await holdersAt(pair.next)).toEqual(["leader 1", "renewed 2"]);
});

test("the key that a restarted client has abandoned in etcd is no second holder", async () => {
  await using pair = await startPair();
  await hold(pair.next, "3", ["members/a"]);
  await hold(pair.etcd, "1", ["members/a"], 5);
  expect(await pair.migrate()).toMatchObject({ failures: [] });
  expect([await holdersAt(pair.etcd), await holdersAt(pair.next)]).toEqual([[], ["members/a 3"]]);
});

test("a holder that has switched keeps its lock, and the run fails if etcd hands it on", async () => {
  await using pair = await startPair();
  await hold(pair.etcd, "1", ["kept/1", "released/1"]);
  await hold(pair.etcd, "2", ["kept/2", "released/2"]);
  await pair.migrate();
  await afterCopy();
  await pair.next.renew("1");
  await pair.next.delete("released/1");
  expect(await pair.migrate()).toMatchObject({ code: 0 });
  for (const end of [async () => pair.etcd.delete("kept/1"), async () => pair.etcd.revoke("1")]) {
    await end();
    expect(await pair.migrate()).toMatchObject(failingFor(/one holder in etcd .*: "kept\/"$/));
    expect(await holdersAt(pair.next)).toEqual(["kept/1 1", "kept/2 2", "released/2 2"]);
  }
});

test("a key that its holder deleted in Konsul stays deleted until etcd has it on another lease", async () => {
  await using pair = await startPair();
  await hold(pair.etcd, "1", ["leader"]);
  await pair.migrate();
  await pair.next.delete("leader");
  expect(await pair.migrate()).toMatchObject({ code: 0, written: 0 });
  await pair.etcd.revoke("1");
  await hold(pair.etcd, "2", ["leader"]);
  expect(await pair.migrate()).toMatchObject({ code: 0, written: 1 });
  expect(await holdersAt(pair.next)).toEqual(["leader 2"]);
});
