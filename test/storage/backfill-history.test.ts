import { afterAll, expect, test } from "bun:test";
import { backfillHistory, serveBackfill } from "../../src/agent/server/history/backfill-history.ts";
import { ByteReader, format, fromUtf8, utf8 } from "../../src/base/index.ts";
import { BatchWriter, readBatch } from "../../src/history/batch.ts";
import { findBatches } from "../../src/history/scan.ts";
import { Segments } from "../../src/history/segments.ts";
import { FRAME_BYTES_MAX } from "../../src/transport/index.ts";

const opened = [];
afterAll(() => opened.forEach((segments) => segments.close()));

/** The history of a member in which one entry changed so many keys, each with a value of this size. */
function given(size, count) {
  const segments = new Segments(":memory:");
  opened.push(segments);
  for (let at = 0; at < count; at += 1) {
    const writer = new BatchWriter();
    writer.entry({ index: 5, time: 0, dating: "exact", by: "" });
    writer.row(1, utf8(`${at}`), new ByteReader(new Uint8Array(size)), undefined);
    const batch = { first: 5, last: 5, begun: 0, ended: 0, bytes: writer.release() };
    segments.append(batch, at === count - 1 ? 9 : 4, 0);
  }
  const taken = [];
  const batches = async (query) => {
    const steps = findBatches(segments, query);
    for (;;) {
      const step = steps.next();
      if (step.done !== true) continue;
      taken.push(step.value.batches.reduce((sum, { bytes }) => sum + bytes.length, 0));
      return step.value;
    }
  };
  return { taken, history: { state: async () => ({ floor: 0, until: 9, gaps: [] }), batches } };
}

/** The keys of which a member learns, and the longest answer on the way. */
async function learn(other) {
  const gaps = [{ afterIndex: 1, until: 9 }];
  const learned = Promise.withResolvers();
  const history = {
    state: async () => ({ gaps, until: 9 }),
    backfill: async (part) => {
      gaps.pop();
      learned.resolve(part.batches);
    },
  };
  let longest = 0;
  const answerTo = async (body) => {
    const answer = await serveBackfill(other, body);
    longest = Math.max(longest, answer.length);
    return { kind: "answer", body: answer };
  };
  const call = (_, { body }, settle) => void answerTo(body).then(settle);
  let look = () => undefined;
  const clock = {
    now: () => 0,
    at: (_, task) => {
      look = task;
      return { cancel: () => undefined };
    },
  };
  const core = { membership: { members: new Map([["a"], ["b"]]) } };
  const stop = backfillHistory({ history, clock, node: { status: () => ({ core, self: "a" }) }, calls: { call } });
  look();
  const batches = await learned.promise;
  stop();
  return {
    keys: batches.flatMap(({ bytes }) => Array.from(readBatch(bytes), ({ key }) => Number(fromUtf8(key)))),
    longest,
  };
}

test.each([
  [1024, 3],
  [256 * 1024, 4],
  // All are changes of one entry, which was a restore.
  [256 * 1024, 40],
  [3 * 1024 * 1024, 5],
])("%d bytes of changes, %d times, reach a member that misses them", async (size, count) => {
  const { history, taken } = given(size, count);
  const { keys, longest } = await learn(history);
  expect(keys.toSorted((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, at) => at));
  expect(longest).toBeLessThan(FRAME_BYTES_MAX);
  // Raft's thread gets no more of the file than it sends.
  expect(Math.max(...taken)).toBeLessThanOrEqual(longest);
});

test("a member responds with nothing for a range that it lacks itself", async () => {
  const { record, u53, versioned } = format;
  const asked = format.encode(versioned(1, "", record({ afterIndex: u53, until: u53, skip: u53 })), {
    afterIndex: 1,
    until: 9,
    skip: 0,
  });
  const state = { floor: 0, until: 9, gaps: [{ afterIndex: 2, until: 9 }] };
  expect(await serveBackfill({ state: async () => state }, asked)).toHaveLength(0);
});
