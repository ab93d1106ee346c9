// The watches of shared reads, against a scripted link. No timer fires.
import { expect, test } from "bun:test";
import { until } from "../../test/until.ts";
import { SharedReads } from "./shared-reads.ts";

const PATH = "/v1/health/service/web?stale";

function start(body) {
  const clock = { time: 0, now: () => clock.time, at: () => ({ cancel: () => undefined }) };
  const west = { body, index: 1, downloadCount: 0, changeCount: 0, waiting: [] };
  const send = async ({ method, path }) => {
    const status = path.includes(`index=${west.index}&`)
      ? await new Promise((end) => void west.waiting.push(end))
      : 200;
    if (method === "GET") west.downloadCount += 1;
    const headers = { "x-consul-index": String(west.index), "content-encoding": "gzip" };
    const bytes = method === "GET" ? Bun.gzipSync(JSON.stringify(west.body)) : null;
    return { kind: "answer", response: new Response(bytes, { status, headers }) };
  };
  const reads = new SharedReads({ send }, clock, () => (west.changeCount += 1));
  const endWait = async (afterMs, status = 200) => {
    const end = await until("the watch waits", () => west.waiting.shift());
    clock.time += afterMs;
    end(status);
    await Bun.sleep(0);
  };
  return { west, reads, clock, endWait };
}

test("a change arrives without a timer", async () => {
  const { west, reads, endWait } = start([1]);
  await reads.read(PATH);
  [west.body, west.index] = [[2], 2];
  await endWait(0);
  await until("the change is announced", () => west.changeCount, { equals: 1 });
  expect((await reads.read(PATH)).body).toEqual([2]);
});

test("an unchanged body is downloaded once, also if a watch is refused or has ended", async () => {
  const { west, reads, clock, endWait } = start(["x".repeat(5000)]);
  const { body } = await reads.read(PATH);
  await endWait(1000);
  await endWait(1000, 429);
  await endWait(60_000);
  expect(west.waiting).toEqual([]);
  const again = await reads.read(PATH);
  expect([again.body === body, again.currentAt, west.downloadCount, west.changeCount]).toEqual([
    true,
    clock.time,
    1,
    0,
  ]);
});

test("a result is not served while its watch is overdue", async () => {
  const { west, reads, clock, endWait } = start([1]);
  await reads.read(PATH);
  [west.body, west.index, clock.time] = [[2], 2, 2000];
  const read = reads.read(PATH);
  await endWait(0);
  expect((await read).body).toEqual([2]);
});

test.each([
  ["bytes", { web: ["x".repeat(5_000_000)] }, "lost"],
  ["values", { web: Array.from({ length: 200_000 }, () => "") }, "lost"],
  ["commas in a string", { web: [`"${",".repeat(200_000)}`] }, "answer"],
])("a list of names with many %s is judged after decompression, and only once", async (_, body, kind) => {
  const { west, reads } = start(body);
  const read = async () => reads.read("/v1/catalog/services?stale");
  await read();
  await until("the download has ended", () => west.waiting.length > 0);
  expect([(await read()).kind, west.downloadCount]).toEqual([kind, 1]);
});

test("a body that is too large and keeps changing is not downloaded without a rest", async () => {
  const { west, reads, endWait } = start({ web: Array.from({ length: 200_000 }, () => "") });
  await reads.read("/v1/catalog/services?stale");
  await until("the watch waits", () => west.waiting.length > 0);
  west.index = 2;
  await endWait(0);
  await until("the change is announced", () => west.changeCount, { equals: 1 });
  expect(west.waiting).toEqual([]);
});

test("a service may have the values of 20,000 instances, as in release 0.6.0", async () => {
  const { west, reads } = start(Array.from({ length: 20_000 * 65 }, () => 0));
  await reads.read(PATH);
  await until("the download has ended", () => west.waiting.length > 0);
  expect((await reads.read(PATH)).kind).toBe("answer");
});
