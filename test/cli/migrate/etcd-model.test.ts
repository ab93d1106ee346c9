// Clients take and release locks in etcd between the runs, and switch one by one. etcd itself is the model.
import { afterEach, expect, test } from "bun:test";
import { createPrng, keyText } from "../../../src/base/index.ts";
import { stopAgents } from "../../api/agent.ts";
import { seedsOf } from "../../fuzz.ts";
import { afterCopy, hasSwitches, startPair } from "./etcd.ts";

afterEach(stopAgents);

const LOCKS = ["a/", "b/", "c\0\xff/"];
const PLAIN = ["config", "leader", "bin\0\xfd"];
const RUNS = 8;

const hexOf = (id: string) => BigInt(id).toString(16);
const quoted = (name: string) => `"${keyText(Buffer.from(name, "latin1"))}"`;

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
  const keys = await client.keys();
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
    let stalls = 0;
    for (let run = 0; run < RUNS; run += 1) {
      for (let step = 0; step < 14; step += 1) {
        await act(random, etcd, leases);
        for (const id of leases) granted.add(id);
      }
      let result = await pair.migrate();
      if (hasSwitches(result)) [result, stalls] = [await pair.migrate("--overwrite"), stalls + 1];
      expect(result).toMatchObject({ code: 0, differences: [], leases: leases.length });
      expect(await stateOf(next)).toEqual(await stateOf(etcd));
      for (const id of granted) expect([id, await next.ttl(id)]).toEqual([id, await etcd.ttl(id)]);
    }
    // Nobody has switched, and the first run has no copies to judge.
    expect(stalls).toBeLessThan(RUNS - 1);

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
      const { failures } = await pair.migrate();
      expect([await own(), await Promise.all(switched.map(next.ttl))]).toEqual(before);
      const copies = await next.keys();
      // A candidate is left out of a lock that switched clients use.
      const leftOut = failures.find((line) => line.includes("could overtake")) ?? "";
      for (const key of await etcd.keys())
        if (leases.includes(key.lease) && !PLAIN.includes(key.key) && !leftOut.includes(quoted(key.key)))
          expect(copies).toContainEqual(key);
    }
  }, 300_000);

const LEADERS = ["x-leader", "y-leader", "z-leader"];

/** Takes or releases a lock or a leader key, on the side that the client uses. Returns the key. */
async function contend(random, side, id: string) {
  const keys = await side.keys();
  const held = keys.filter(({ lease }) => lease === id).map(({ key }) => key);
  const releases = held.length > 0 && random.chance(0.5);
  const name = random.pick(releases ? held : [...LOCKS.map((lock) => lock + hexOf(id)), ...LEADERS]);
  if (releases) await side.delete(name);
  else if (keys.some(({ key }) => key === name)) return undefined;
  else await side.put(name, id, id);
  return name;
}

/** The locks and keys that have two holders, or that Konsul lacks. `isSettled`: its holder took or released it in Konsul. */
function faultsOf(theirs, own, isSettled): string[] {
  const claims = theirs.filter((key) => !isSettled(key));
  const heldTwice = [...LOCKS, ...LEADERS].filter((name) => {
    const [first, second] = [theirs, own].map((keys) => keys.filter(({ key }) => key.startsWith(name)));
    const holder = first.find((key) => claims.includes(key) || key.lease === second[0]?.lease);
    return holder !== undefined && second.length > 0 && holder.lease !== second[0].lease;
  });
  return [...heldTwice, ...claims.map(({ key }) => key).filter((name) => !own.some(({ key }) => key === name))];
}

for (const seed of seedsOf(1))
  test(`a run fails for each lock or key that has two holders, or is missing without a release (seed ${seed})`, async () => {
    const random = createPrng(seed);
    await using pair = await startPair();
    const { etcd, next } = pair;
    const sides = new Map<string, typeof etcd>();
    const settled = new Set<string>();
    for (let run = 0; run < RUNS; run += 1) {
      for (const [at, side] of [etcd, random.pick([etcd, next])].entries()) {
        const id = String(1000 + 2 * run + at);
        await side.grant(id, 900);
        sides.set(id, side);
      }
      for (let step = 0; step < 24; step += 1) {
        const [id, side] = random.pick([...sides]);
        if (side === etcd && random.chance(0.15) && (await next.renew(id)) > 0) sides.set(id, next);
        // As if the lease that it has left behind had expired.
        else if (side === next && random.chance(0.2) && (await etcd.ttl(id)) > 0) await etcd.revoke(id);
        else {
          const name = await contend(random, side, id);
          if (side === next) settled.add(`${name} ${id}`);
        }
      }
      // A leader key that was taken again in etcd before the switch gets its new revision.
      const ofSwitched = async () =>
        (await next.keys())
          .filter(({ lease }) => sides.get(lease) === next)
          .map(({ key, value, lease, created }) => [key, value, lease, LEADERS.includes(key) ? 0 : created]);
      const before = await ofSwitched();
      const { code, failures } = await pair.migrate();
      expect(await ofSwitched()).toEqual(expect.arrayContaining(before));
      const faults = faultsOf(await etcd.keys(), await next.keys(), ({ key, lease }) => settled.has(`${key} ${lease}`));
      for (const name of faults)
        expect([code, failures.join("\n")]).toEqual([1, expect.stringContaining(quoted(name))]);
      await afterCopy();
    }
  }, 300_000);
