import { expect, test } from "bun:test";
import { createBudget } from "../../src/agent/agent-budget.ts";
import { loadConfig } from "../../src/config/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { CallerClaims } from "../../src/transport/caller-claims.ts";

const ignore = (): undefined => undefined;

test("one server with 512 MiB admits both connections and two blocking queries of 5,000 client agents", () => {
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: "{}" } }).value;
  const warnings = [];
  const parts = { config, clock: createManualClock(), logger: { warn: (...line) => warnings.push(line) } };
  const machine = { memoryBytes: 512 * 1024 * 1024, filesMax: 65_536 };
  const { peer, http } = createBudget(parts, { onScrape: ignore, increase: ignore }, machine).ports;
  const connect = () => new CallerClaims({ remote: "", terminate: ignore }, peer).admit(true);
  const holder = { address: "", evict: ignore };
  for (let count = 0; count < 2 * 5000; count += 1) {
    connect();
    peer.streams.take(holder);
  }
  for (let count = 0; count < 1000; count += 1) http.connections.take(holder);
  expect(warnings).toEqual([]);
  expect(Array.from({ length: 5000 }, connect)).toContain("the agent has reached limits.max_connections");
});
