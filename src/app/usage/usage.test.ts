import { expect, test } from "bun:test";
import { mergeRows } from "./usage-row.ts";
import { Usage } from "./usage.ts";

function world() {
  let [now, timer] = [0, undefined];
  const clock = {
    now: () => now,
    at: (time, run) => {
      timer = { time, run };
      return { cancel: () => undefined };
    },
  };
  const slots = { limit: 100, holders: () => [] };
  const usage = new Usage(
    { fsm: { onGrowth: () => undefined, stateBytes: () => 0 }, querySlots: slots, watchSlots: slots },
    clock,
    () => ({
      stateBytesMax: 1e9,
    }),
  );
  const pass = async (ms) => {
    const end = now + ms;
    while (timer.time <= end) {
      now = timer.time;
      timer.run();
      await Promise.resolve();
    }
    now = end;
  };
  const send = (address, caller?) => {
    const counted = {
      origin: { kind: "client" },
      method: "GET",
      target: { path: "/kv/*" },
      listener: { requestIP: () => ({ address }) },
    };
    usage.count(counted, caller, { requests: 1, sentBytes: 10, writtenBytes: 0, isRejected: false });
  };
  const rows = () =>
    mergeRows(
      usage.rows().map(([, row]) => row),
      usage.capacity,
      Math.max,
    );
  return { pass, send, rows };
}

const as = (name) => ({ application: { key: name, name }, accessor: name });

test("a rate is that of the last seconds, and a total that of the last day", async () => {
  const { pass, send, rows } = world();
  for (let second = 0; second < 63; second += 1) {
    for (let count = 0; count < 10; count += 1) send("a");
    await pass(1000);
  }
  expect(rows()).toMatchObject([{ name: "a", requests_per_second: 10, sent_bytes_per_second: 100, requests: 630 }]);
  await pass(20_000);
  expect(rows()).toMatchObject([{ requests_per_second: 0, requests: 630 }]);
  await pass(24 * 3_600_000);
  expect(rows()).toMatchObject([{ requests: 0 }]);
});

test("ever new applications neither grow the table nor keep a busy newcomer out", () => {
  const { send, rows } = world();
  for (let at = 0; at < 20_000; at += 1) {
    send("a", as(`once-${at}`));
    if (at > 10_000 && at % 100 === 0) send("b", as("newcomer"));
  }
  expect(rows().length).toBeLessThanOrEqual(2000);
  expect(rows()[0].name).toBe("newcomer");
});

test("a sample of the addresses estimates the requests of each host", () => {
  const { send, rows } = world();
  for (let at = 0; at < 200_000; at += 1) send(at % 2 === 0 ? "a" : "b");
  // More than ten standard deviations.
  for (const { requests } of rows()) expect(Math.abs(requests - 100_000)).toBeLessThan(20_000);
  expect(rows()).toHaveLength(2);
});
