// Two mirrors between two secured clusters, with writers, moves, locks, local edits, kills and a cut link. Afterwards, every state in
// the copy's history is compared with those of the source.
import { connect, createServer } from "node:net";
import { afterEach, expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { call, startCluster, startMachine, stopAgents, temporaryFolder, untilReady } from "../api/agent.ts";
import { asAdmin, link } from "../api/linked.ts";
import { SEED } from "../fuzz.ts";
import { until } from "../until.ts";
import { killMirrors, startMirror, tokenFiles, valuesAt } from "./mirror.ts";

const FAULTS = ["source's leader", "copy's leader", "mirror", "link", "mirror"];
const WRITES_PER_FAULT = 12;
/** Both sites write these: the first is locked at the source, the second in the copy, and the third is excluded. */
const OWN_KEYS = ["east-leader", "west-leader", "site/name"];

/** The values that the mirror must make equal. */
async function sharedAt(site, prefix, more = "") {
  const all = await valuesAt(site, prefix, more);
  return all && Object.fromEntries(Object.entries(all).filter(([name]) => !OWN_KEYS.includes(name)));
}

async function untilShared(site, equals) {
  await until("the copy has the source's keys", async () => sharedAt(site, "copy/"), { equals });
}

async function lock(site, key, value) {
  const { id } = (await asAdmin(site, "POST /sessions", { ttl: "1h" })).body;
  expect((await asAdmin(site, `PUT /kv/${key}?acquire=${id}`, value)).status).toBe(200);
}

afterEach(async () => {
  await killMirrors();
  await stopAgents();
});

async function startSite(datacenter) {
  const { nodes, token, peers } = await startCluster({ datacenter, "acl.enabled": true, data_dir: temporaryFolder() });
  let stopped;
  return {
    nodes,
    token,
    peers,
    get url() {
      return nodes.find((node) => node !== stopped).url;
    },
    /** The others elect a leader when the old one is back, or after their timeout. */
    async restartLeader() {
      const at = Number(
        (await until("one leads", async () => (await asAdmin(this, "GET /cluster/status")).body.leader)).id.at(-1),
      );
      stopped = nodes[at];
      await stopped.stop();
      nodes[at] = await stopped.again();
      await untilReady(nodes[at]);
    },
    /** Repeats the transaction until its outcome is known, and returns its index. */
    async commit(operations) {
      const headers = { "x-konsul-token": token, "idempotency-key": crypto.randomUUID() };
      const send = async () => (await call(this.url, "POST /kv/txn", { operations }, headers)).body.modify_index;
      return until("a write is acknowledged", async () => send().catch(() => undefined));
    },
  };
}

/** A port for each server of the site, which follows its restarts. */
async function relaysTo(site) {
  const sockets = new Set();
  let isCut = false;
  const servers = site.nodes.map((_, at) =>
    createServer((socket) => {
      const onward = connect(Number(new URL(site.nodes[at].url).port), "127.0.0.1");
      for (const one of [socket, onward]) {
        sockets.add(one);
        one.on("error", () => {}).on("close", () => [socket, onward].map((end) => sockets.delete(end.destroy())));
      }
      if (isCut) socket.destroy();
      else socket.pipe(onward).pipe(socket);
    }),
  );
  await Promise.all(servers.map(async (server) => new Promise((resolve) => server.listen(0, "127.0.0.1", resolve))));
  const cut = (value) => {
    isCut = value;
    if (isCut) for (const socket of sockets) socket.destroy();
  };
  const close = () => [cut(true), ...servers.map((server) => server.close())];
  return { addresses: servers.map((server) => `127.0.0.1:${server.address().port}`), cut, [Symbol.dispose]: close };
}

test.each([
  [40, SEED],
  [400, SEED + 1],
])("a copy of %i keys shows only states of its source, in their order (seed %i)", async (keyCount, seed) => {
  const random = createPrng(seed);
  const [east, west] = [await startSite("east"), await startSite("west")];
  using wan = await relaysTo(east);
  await link(east, west, { addresses: wan.addresses });
  const machine = await startMachine(west.peers, { datacenter: "west" });
  const files = await tokenFiles(east, west, ["app", "copy"], "mirror-app");
  const words = `app copy --from-token-file ${files.source} --token-file ${files.copy} --service mirror-app --exclude /site`;
  const start = (at) => startMirror(words, at === 0 ? machine.url : west.nodes.map(({ url }) => url).join());

  /** By version. Each value is the version that has written it. */
  const states = [{}];
  const localIndexes = new Set();
  const someKey = (from) => `k${from.between(0, keyCount)}`;
  const writeSource = async (from) => {
    const version = String(states.length);
    const changes = Array.from({ length: from.between(1, keyCount / 4) }, () => [
      someKey(from),
      from.chance(0.7) ? version : undefined,
    ]);
    await commitSource({ ...Object.fromEntries(changes), version });
  };
  const commitSource = async (changed) => {
    states.push(JSON.parse(JSON.stringify({ ...states.at(-1), ...changed })));
    await east.commit(
      Object.entries(changed).map(([name, value]) => ({ op: value ? "set" : "delete", key: `app/${name}`, value })),
    );
  };
  /** Renames up to ten keys in one transaction. Each keeps the rule that its value is its version. */
  const moveInSource = async (from) => {
    const version = String(states.length);
    const names = Object.keys(states.at(-1))
      .filter((name) => name.startsWith("k") && from.chance(0.3))
      .slice(0, 10);
    const moves = names.flatMap((name) => [
      [name, undefined],
      [`moved/${name}`, version],
    ]);
    await commitSource({ ...Object.fromEntries(moves), version });
  };
  const work = async (from) => {
    for (let count = 0; count < WRITES_PER_FAULT; count += 1) {
      await (from.chance(0.2) ? moveInSource : writeSource)(from);
      const [site, key] = from.pick([
        [east, "app"],
        [west, "copy"],
      ]);
      await site.commit([{ op: "set", key: `${key}/${from.pick(OWN_KEYS)}`, value: key }]);
      if (from.chance(0.3))
        localIndexes.add(await west.commit([{ op: "set", key: `copy/${someKey(from)}`, value: "local" }]));
      await Bun.sleep(from.between(0, 100));
    }
  };

  await writeSource(random);
  await lock(east, "app/east-leader", "app");
  await lock(west, "copy/west-leader", "copy");
  const mirrors = [start(0), start(1)];
  await untilShared(west, states.at(-1));
  const faults = {
    "source's leader": async () => east.restartLeader(),
    "copy's leader": async () => west.restartLeader(),
    mirror: async () => {
      const at = random.between(0, 2);
      await Bun.sleep(random.between(100, 600));
      await mirrors[at].kill();
      mirrors[at] = start(at);
    },
    link: async () => wan.cut(true),
  };
  const order = FAULTS.map((name) => [random.float(), name]).toSorted(([a], [b]) => a - b);
  for (const [, name] of order) {
    await Promise.all([work(random.fork()), faults[name]()]);
    wan.cut(false);
    await untilShared(west, states.at(-1));
  }
  await mirrors[random.between(0, 2)].kill();
  await work(random.fork());
  await untilShared(west, states.at(-1));

  const { changes, next } = await until(
    "the history is read",
    async () => (await asAdmin(west, "GET /changes?prefix=copy/version&limit=1000&consistent")).body,
    { is: (body) => body.changes },
  );
  expect([next ?? undefined, changes.length > FAULTS.length]).toEqual([undefined, true]);
  const { versions } = (await asAdmin(west, "GET /kv?key=konsul/mirror/copy/&versions&limit=1000")).body;
  const newest = new Map();
  for (const { modify_index: index, value: record } of versions.toReversed()) {
    const copy = await sharedAt(west, "copy/", `&at=${index}`);
    const source = await sharedAt(east, "app/", `&at=${JSON.parse(record).index}`);
    expect(source).toEqual(states[Number(source.version)]);
    const mirrored = Object.entries(copy).filter(([, value]) => value !== "local");
    for (const [name, value] of [...mirrored, ["of the record", source.version]]) {
      expect(Number(value), `${name} at ${index}`).toBeGreaterThanOrEqual(newest.get(name) ?? 0);
      newest.set(name, Number(value));
    }
    for (const [name, value] of mirrored) expect(states[Number(value)][name], `${name} at ${index}`).toBe(value);
    // A local edit after the plan stays until the next pass.
    const edits = Object.fromEntries(Object.entries(copy).filter(([, value]) => value === "local"));
    if (keyCount < 126) expect(copy, `at ${index}`).toEqual({ ...source, ...edits });
  }
  const recordIndexes = new Set(versions.map(({ modify_index: index }) => index));
  expect(changes.filter(({ modify_index: index }) => !recordIndexes.has(index))).toEqual([]);
  for (const name of OWN_KEYS) {
    const own = (await asAdmin(west, `GET /kv/copy/${name}?versions&limit=1000`)).body.versions ?? [];
    expect(
      own.filter(({ value }) => value !== "copy"),
      name,
    ).toEqual([]);
  }
  expect(localIndexes.size).toBeGreaterThan(0);
});
