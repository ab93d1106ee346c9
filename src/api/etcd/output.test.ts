import { expect, test } from "bun:test";
import { GRPC } from "./body.ts";
import { Empty } from "./messages.ts";
import { OpenStreams } from "./open-streams.ts";
import { Output } from "./output.ts";

const MIB = new Uint8Array(1024 * 1024);

test("stalled streams share one budget, and are ended beyond it, while a reading client continues", async () => {
  let tick;
  const streams = new OpenStreams({ now: () => 0, at: (_, task) => ((tick = task), { cancel: () => undefined }) });
  const request = new Request("http://localhost/v3/watch", { headers: { "content-type": GRPC } });
  const open = () => {
    const out = new Output(request, Empty, streams, { onTick: () => undefined, onEnd: () => undefined });
    while (out.hasRoom()) out.sendParts([MIB]);
    return out;
  };
  const reading = open();
  const reader = reading.body.getReader();
  const stalled = Array.from({ length: 200 }, open);
  // After the first 32 MiB, each has queued one response.
  expect(Math.floor(streams.queuedBytes / MIB.length)).toBe(32 + 193);
  for (let seconds = 0; seconds < 5; seconds += 1) {
    await reader.read();
    tick();
  }
  expect([streams.isOverBudget, reading.isEnded, stalled[0].isEnded, stalled[199].isEnded]).toEqual([
    false,
    false,
    true,
    false,
  ]);
  expect(
    await stalled[0].body
      .getReader()
      .read()
      .catch(({ code }) => code),
  ).toBe(14);
  await reader.cancel();
  for (const out of stalled) out.abort();
  expect(streams.queuedBytes).toBe(0);
});
