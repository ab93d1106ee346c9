// Clients take and release locks in etcd between the runs, and switch one by one. etcd itself is the model.
import { afterEach, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { stopAgents } from "../../api/agent.ts";
import { seedsOf } from "../../fuzz.ts";
import { afterCopy, startPair } from "./etcd.ts";

afterEach(stopAgents);

const LOCKS = ["a/", "b/", "c\0\xff/"];
const PLAIN = ["config", "leader", "bin\0\xfd"];
const RUNS = 8;

const hexOf = (id: string) => BigInt(id).toString(16);
const withoutRevisions = (keys) => keys.map(({ key, value, lease }) => ({ key, value, lease }));

/** One step of a client that still uses etcd. */
async function act(random, etcd, leases: string[]) {
  const id = leases.length < 3 || random.chance(0.15) ? undefined : random.pick(leases);
  if (id === undefined) {
    const drawn = (BigInt(random.between(1, 2 ** 31)) << 32n) | BigInt(random.between(1, 2 ** 31));
    leases.push(String(random.chance(0.2) ? -drawn : drawn));
    return etcd.grant(leases.at(-1), random.between(900, 2000));
  }
  const [candidate, value] = [random.pick(LOCKS) + hexOf(id), String(random.between(0, 3))];
  const steps = [
    ...Array.from({ length: 4 }, () => async () => etcd.put(candidate, value, id)),
    async () => etcd.delete(candidate),
    // It goes to the end of the queue.
    async () => etcd.delete(candidate).then(async () => etcd.put(candidate, "0", id)),
    async () => etcd.revoke(leases.splice(leases.indexOf(id), 1)[0]),
    async () => etcd.put(random.pick(PLAIN), value, random.pick([id, "0"])),
    async () => etcd.delete(random.pick(PLAIN)),
  ];
  return random.pick(steps)();
}

/** Each lock's queue, and the other keys by name. */
async function stateOf(client) {
  const keys = withoutRevisions(await client.keys());
  const plain = PLAIN.map((name) => keys.filter(({ key }) => key === name));
  return [...LOCKS.map((lock) => keys.filter(({ key }) => key.startsWith(lock))), ...plain];
}

for (const seed of seedsOf(2))
  test(`after each run Konsul has etcd's leases and queues, and keeps what switched clients did (seed ${seed})`, async () => {
    const random = createPrng(seed);
    await using pair = await startPair();
    const { etcd, next } = pair;
    const leases: string[] = [];
    const granted = new Set<string>();
    for (let run = 0; run < RUNS; run += 1) {
      for (let step = 0; step < 14; step += 1) {
        await act(random, etcd, leases);
        for (const id of leases) granted.add(id);
      }
      let result = await pair.migrate();
      // A stall of the agent looks like a renewal of all its leases, as if their holders had switched.
      if (result.differences.some((line) => line.includes("as switched"))) result = await pair.migrate("--overwrite");
      expect(result).toMatchObject({ code: 0, differences: [], leases: leases.length });
      expect(await stateOf(next)).toEqual(await stateOf(etcd));
      for (const id of granted) expect([id, await next.ttl(id)]).toEqual([id, await etcd.ttl(id)]);
    }

    await afterCopy();
    const switched = leases.splice(0, Math.ceil(leases.length / 2));
    for (const id of switched) await next.renew(id);
    // The keys that others write too would be real conflicts.
    const own = async () =>
      (await next.keys()).filter(({ key, lease }) => switched.includes(lease) && !PLAIN.includes(key));
    for (let run = 0; run < RUNS / 2; run += 1) {
      const id = random.pick(switched);
      if ((await next.ttl(id)) > 0) {
        const candidate = random.pick(LOCKS) + hexOf(id);
        await next.delete(candidate);
        const sequel = random.pick(["locks again", "locks again", "revokes", "nothing"]);
        if (sequel === "locks again") await next.put(candidate, "0", id);
        if (sequel === "revokes") await next.revoke(id);
      }
      // As if it had expired.
      const silent = random.pick(switched);
      if ((await etcd.ttl(silent)) > 0) await etcd.revoke(silent);
      for (let step = 0; step < 6; step += 1) await act(random, etcd, leases);
      const before = [await own(), await Promise.all(switched.map(next.ttl))];
      await pair.migrate();
      expect([await own(), await Promise.all(switched.map(next.ttl))]).toEqual(before);
      const copies = withoutRevisions(await next.keys());
      for (const key of withoutRevisions(await etcd.keys()))
        if (leases.includes(key.lease) && !PLAIN.includes(key.key)) expect(copies).toContainEqual(key);
    }
  }, 300_000);
