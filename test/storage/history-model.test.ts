// The history of one server against a plain model, with a simulated leader and clock. test/e2e/history-model.test.ts
// does the same with real processes, TTLs and reverts.
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, expect, test } from "bun:test";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { createPrng, EMPTY_BYTES, fromUtf8, utf8 } from "../../src/base/index.ts";
import { encodeCommand } from "../../src/fsm/commands.ts";
import { createKonsulFsm, OutputGate } from "../../src/fsm/index.ts";
import { restoreFrom } from "../../src/fsm/testing/log.ts";
import { History } from "../../src/history/index.ts";
import { indexOf } from "../../src/app/past/point-in-time.ts";
import { keyAt, keysAt } from "../../src/app/past/past-keys.ts";
import { versionsOf } from "../../src/api/native/past/versions.ts";
import { SEED, seedsOf } from "../fuzz.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-history-model-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
const KEYS = ["a", "ab", "b", "c", "d"];
const SEEDS = Number(process.env["SEEDS"] ?? 8);
const UNKNOWN = "unknown";

/** The cluster: it writes the log, and remembers the truth. */
class Model {
  /** The true time. The cluster's clock shows `now + skew`. */
  now = Date.UTC(2030, 0, 1);
  skew = 0;
  /** Cluster version 3 or later: leaders write the time of day. */
  hasOffsets = false;
  #clusterTime = 0;
  log = [];
  /** By index. */
  states = [{ time: -Infinity, keys: new Map() }];
  /** By key: the index of its last erasure. */
  erased = new Map();

  wait(ms) {
    this.now += ms;
    this.#clusterTime += ms;
  }

  append(command, change?) {
    this.wait(5);
    const index = this.log.length + 1;
    const [kind, data] = command === undefined ? ["noop", EMPTY_BYTES] : ["command", encodeCommand(command)];
    this.log.push({ index, kind, data, time: this.#clusterTime });
    const keys = new Map(this.states.at(-1).keys);
    change?.(keys);
    this.states.push({ time: this.now, keys });
  }

  put(key, padding = 0) {
    const value = `value-${this.log.length + 1}-${".".repeat(padding)}`;
    this.append({ kind: "kv-set", key: utf8(key), value: utf8(value), flags: 0n }, (keys) => keys.set(key, value));
  }

  remove(key) {
    this.append({ kind: "kv-delete", key: utf8(key) }, (keys) => keys.delete(key));
  }

  erase(key, isPrefix) {
    this.append({ kind: "history-erase", key: utf8(key), isPrefix });
    for (const one of KEYS) if (isPrefix ? one.startsWith(key) : one === key) this.erased.set(one, this.log.length);
  }

  /** Restores the backup of an empty cluster. Its time of day goes with the other settings. */
  restoreEmpty() {
    const id = `restore-${this.log.length}`;
    this.append({ kind: "restore-stage", id, stamp: this.log.length + 2 });
    this.append({ kind: "restore-finish", id, count: 0 }, (keys) => keys.clear());
    this.writeOffset();
  }

  /** Cluster time continues from the last entry. */
  elect(downMs) {
    this.now += downMs;
    this.#clusterTime = this.log.at(-1)?.time ?? 0;
    this.append(undefined);
  }

  writeOffset() {
    const text = String(this.now + this.skew - this.#clusterTime);
    if (this.hasOffsets) this.append({ kind: "settings-set", name: "time-of-day", text });
  }

  /** What a reader may see of a key at an index. */
  valueAt(key, index) {
    const value = this.states[index].keys.get(key);
    const erasedAt = this.erased.get(key) ?? 0;
    return value !== undefined && index < erasedAt && this.states[erasedAt].keys.get(key) !== value ? "erased" : value;
  }

  indexAt(time) {
    return this.states.findLastIndex((state) => state.time <= time);
  }
}

/** A server's state machine and history. */
class Server {
  isLive = true;
  isShortOfSpace = false;
  #starts = 0;

  constructor(model, name, keptMs) {
    Object.assign(this, { model, name, keptMs });
  }

  get path() {
    return join(directory, `${this.name}-${this.#starts}`);
  }

  async start() {
    const wall = () => this.model.now + this.model.skew;
    const clock = { ...createSystemClock(), wall };
    const limits = { keptMs: this.keptMs, bytesMax: 1e9 };
    this.fsm = createKonsulFsm();
    this.history = new History({
      path: this.path,
      lineage: "c",
      clock,
      isShortOfSpace: () => this.isShortOfSpace,
      spareBytes: 10_000,
      warn: (message) => expect(message).toMatch(/^The history has a gap at index \d+, because the disk is full/),
      ...limits,
    });
    await this.history.open(this.fsm);
    this.history.start({ wall, isLive: () => this.isLive, isAgreed: () => false });
    this.deps = { replica: { fsm: this.fsm }, history: this.history, clock };
  }

  apply(isLive) {
    this.isLive = isLive;
    for (const entry of this.model.log.slice(this.fsm.appliedIndex)) this.fsm.apply(entry);
  }

  /** A killed server loses what its history had only in memory. */
  async stop(isKilled) {
    const old = this.path;
    await (isKilled ? this.history.state() : this.history.close());
    this.#starts += 1;
    for (const suffix of ["", "-journal"]) if (existsSync(old + suffix)) copyFileSync(old + suffix, this.path + suffix);
    if (isKilled) await this.history.close();
  }

  async backfill(other) {
    const { gaps, until } = await this.history.state();
    for (const gap of gaps.filter((one) => one.until <= until)) {
      const { batches } = await other.history.batches({ ...gap, bytesMax: 1e9 });
      await this.history.backfill({ gap, batches, afterIndex: gap.afterIndex });
    }
  }
}

const orUnknown = async (answer) =>
  answer.catch((cause) => (cause.code === "forgotten" ? UNKNOWN : Promise.reject(cause)));
const valueOf = (row) => (typeof row === "object" ? fromUtf8(row.value) : row);

async function run(seed, counts) {
  const prng = createPrng(seed);
  const model = new Model();
  const keptMs = prng.pick([1e13, 1e13, DAY]);
  const [server, peer] = [new Server(model, `${seed}`, keptMs), new Server(model, `${seed}-peer`, 1e13)];
  await Promise.all([server.start(), peer.start()]);
  let isConnected = true;
  const live = (write) => {
    write();
    peer.apply(true);
    if (isConnected) server.apply(true);
  };
  const write = () => {
    const key = prng.pick(KEYS);
    live(() =>
      prng.chance(0.25) ? model.remove(key) : model.put(key, prng.pick([0, 0, 0, 0, 0, 0, 2000, 2000, 300_000])),
    );
  };
  const writes = (max, pauses) => {
    for (let left = prng.between(0, max + 1); left > 0; left -= 1) {
      model.wait(prng.pick(pauses));
      write();
    }
  };
  const elect = (downMs) => {
    live(() => model.elect(downMs));
    writes(2, [0]);
    live(() => model.writeOffset());
  };
  const restart = async (downMs, skew = model.skew) => {
    await server.stop(prng.chance(0.7));
    model.now += downMs;
    model.skew = skew;
    await server.start();
    server.apply(false);
    elect(0);
  };
  const setClock = async (skew) => {
    if (prng.chance(0.5)) return restart(prng.pick([SECOND, MINUTE]), skew);
    model.skew = skew;
    // The clock is right again, and no leader has noted that yet.
    model.wait(10 * SECOND);
    if (skew === 0) await checkTimes(server, prng, counts, `seed ${seed}: just after the clock was corrected`);
    return live(() => model.writeOffset());
  };
  const faults = {
    writes: async () => writes(6, [0, 10 * SECOND, MINUTE, HOUR]),
    election: async () => elect(prng.pick([100, MINUTE])),
    restart: async () => restart(prng.pick([SECOND, HOUR, 3 * DAY])),
    finalize: async () => {
      model.hasOffsets = true;
      live(() => model.writeOffset());
    },
    "wrong clock": async () => {
      if (!model.hasOffsets) return;
      await setClock(prng.pick([-DAY, -HOUR, HOUR, 30 * DAY]));
      writes(3, [10 * SECOND]);
      await setClock(0);
    },
    partition: async () => {
      isConnected = false;
      writes(4, [10 * SECOND, HOUR]);
      if (prng.chance(0.3)) await faults.erase();
      if (prng.chance(0.3)) await faults.restore();
      if (prng.chance(0.5)) restoreFrom(server.fsm, peer.fsm, 1e6);
      else server.apply(false);
      isConnected = true;
    },
    restore: async () => void (model.hasOffsets && live(() => model.restoreEmpty())),
    "full disk": async () => {
      server.isShortOfSpace = true;
      writes(3, [10 * SECOND]);
      await faults.erase();
      await server.history.state();
      server.isShortOfSpace = false;
      if (prng.chance(0.5)) await restart(SECOND);
    },
    backfill: async () => server.backfill(peer),
    erase: async () => void (model.hasOffsets && live(() => model.erase(prng.pick(KEYS), prng.chance(0.3)))),
  };
  model.hasOffsets = prng.chance(0.5);
  elect(0);
  for (let step = 0; step < 30; step += 1) {
    const name = prng.pick([...Object.keys(faults), "writes", "writes", "writes"]);
    await faults[name]();
    model.wait(10 * SECOND);
    if (prng.chance(0.5)) await check(server, prng, counts, `seed ${seed}, step ${step}: ${name}`);
  }
  await Promise.all([server.history.close(), peer.history.close()]);
  for (const one of [server, peer]) checkErased(one);
}

async function check({ deps, model, keptMs }, prng, counts, where) {
  const judge = judgeFor(counts, where);
  await checkTimes({ deps, model }, prng, counts, where);
  for (let round = 0; round < 4; round += 1) {
    const [key, index] = [prng.pick(KEYS), prng.between(0, model.states.length)];
    judge("key", await orUnknown(keyAt(deps, utf8(key), index).then(valueOf)), model.valueAt(key, index));
    const all = KEYS.map((one) => [one, model.valueAt(one, index)]).filter(([, value]) => value !== undefined);
    judge("list", await orUnknown(listAt(deps, index)), all);
  }
  const key = prng.pick(KEYS);
  const { versions, complete } = await versionsOf(deps, utf8(key), {
    limit: 1000,
    isBrief: false,
    gate: OutputGate.OPEN,
  });
  const changedAt = [...model.states.keys()].filter(
    (at) => at > 0 && model.states[at].keys.get(key) !== model.states[at - 1].keys.get(key),
  );
  const right = changedAt.toReversed().map((at) => [at, model.valueAt(key, at)]);
  const listed = versions.map((one) => [one.modify_index, one.erased ? "erased" : one.value]);
  judge("versions", listed, complete ? right : right.slice(0, listed.length));
  for (const [at, { modify_index: index, time, before }] of versions.entries()) {
    const truth = model.states[index].time;
    if (time !== null) expect([where, Math.abs(Date.parse(time) - truth) < 3000]).toEqual([where, true]);
    else if (before !== null) expect([where, truth < Date.parse(before) + 3000]).toEqual([where, true]);
    const replacedAt = at === 0 ? model.now : Date.parse(versions[at - 1].time ?? versions[at - 1].before);
    expect([where, replacedAt < model.now - keptMs]).toEqual([where, false]);
    expect([where, Date.parse(time) > replacedAt]).toEqual([where, false]);
  }
}

function judgeFor(counts, where) {
  return (kind, answer, right) => {
    counts[kind] ??= { known: 0, unknown: 0 };
    counts[kind][answer === UNKNOWN ? "unknown" : "known"] += 1;
    if (answer !== UNKNOWN) expect({ where, kind, answer }).toEqual({ where, kind, answer: right });
  };
}

async function checkTimes({ deps, model }, prng, counts, where) {
  const judge = judgeFor(counts, where);
  for (let round = 0; round < 6; round += 1) {
    const index = prng.between(round % 2 === 0 ? 0 : Math.max(0, model.states.length - 5), model.states.length);
    // Times are right within the tolerance for clocks, so no change may be nearer.
    const timeMs = model.states[Math.max(1, index)].time + prng.pick([-4000, 4000, -HOUR / 2]);
    if (timeMs > model.now || model.indexAt(timeMs - 3000) !== model.indexAt(timeMs + 3000)) continue;
    const found = await orUnknown(indexOf(deps, { kind: "time", timeMs }));
    judge("time", found === UNKNOWN ? found : model.states[found].keys, model.states[model.indexAt(timeMs)].keys);
  }
}

async function listAt(deps, index) {
  const all = [];
  for (let after, isFirst = true; isFirst || after !== undefined; isFirst = false) {
    const { pairs, next } = await keysAt(deps, index, { prefix: EMPTY_BYTES, limit: 2, after });
    all.push(...pairs.map(({ key, row }) => [fromUtf8(key), valueOf(row)]));
    after = next;
  }
  return all;
}

/** No erased value is left in the file, compressed or not. */
function checkErased({ path, model }) {
  const database = new Database(path);
  const segments = database.query("SELECT bytes FROM segments").all();
  database.close();
  const stored = Buffer.concat([readFileSync(path), ...segments.map(({ bytes }) => Bun.zstdDecompressSync(bytes))]);
  const erased = [...model.states.entries()].flatMap(([index, { keys }]) =>
    [...keys].filter(([key]) => model.valueAt(key, index) === "erased").map(([, value]) => value.replaceAll(".", "")),
  );
  expect([...new Set(erased)].filter((value) => stored.includes(value))).toEqual([]);
}

test(`every answer of the history is the model's, or unknown (${SEEDS} seeds from ${SEED})`, async () => {
  const counts = {};
  for (const seed of seedsOf(SEEDS)) await run(seed, counts);
  // A history that knows nothing would pass otherwise.
  expect(Object.keys(counts).toSorted()).toEqual(["key", "list", "time", "versions"]);
  for (const { known, unknown } of Object.values(counts)) expect(known).toBeGreaterThan(unknown / 2);
  if (process.env["SEEDS"] !== undefined) console.log(counts);
});
