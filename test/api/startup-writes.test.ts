import { afterAll, afterEach, expect, test } from "bun:test";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { startupEntriesOf } from "../e2e/agent-process.ts";
import {
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilCaughtUp,
  useClock,
} from "./agent.ts";
import { stoppableClock } from "./stoppable-clock.ts";

const clock = stoppableClock(createSystemClock());

afterEach(async () => {
  clock.resume();
  await stopAgents();
});
afterAll(clock.end);

const INITIAL_TOKEN = { "acl.enabled": true, "acl.initial_management_token": "root" };

/** Each returns the leader. */
const STARTS = {
  "a server": async () => startAgent(),
  "a server with an initial token": async () => startAgent(INITIAL_TOKEN),
  "a restarted server": async () => {
    const first = await startAgent({ data_dir: temporaryFolder() });
    await first.stop();
    return first.again();
  },
  "a cluster": async () => (await startCluster()).leader,
  "a client agent": async () => {
    const { leader, peers } = await startCluster({}, 1);
    await startMachine(peers);
    return leader;
  },
};

const lastIndex = (server) => server.replica().status().core.lastIndex;

test.each(Object.keys(STARTS))("%s writes nothing by itself once the harness has started it", async (kind) => {
  useClock(clock);
  const leader = await STARTS[kind]();
  const before = lastIndex(leader);
  // In steps, as a server that was paused corrects the time of day.
  clock.stop();
  for (let ms = 0; ms < 6000; ms += 50) {
    clock.advance(50);
    await untilCaughtUp(leader);
  }
  expect(lastIndex(leader), "add the write to test/api/startup-writes.ts").toBe(before);
});

test("the harness for processes waits for as many entries as a new server writes", async () => {
  useClock(clock);
  for (const settings of [{}, INITIAL_TOKEN]) {
    const server = await startAgent({ ...settings, log_level: "info" });
    expect(startupEntriesOf(server.log())).toBe(lastIndex(server));
  }
});
