import { afterAll, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { startCluster, startMachine, stopAgents, untilBody } from "../api/agent.ts";
import { captured } from "./in-process.ts";

afterAll(stopAgents);

test("each change that only a client agent has is called pending, once", async () => {
  const { peers, nodes } = await startCluster({}, 1);
  const machine = await startMachine(peers);
  const konsul = async (line: string) => captured(async () => run([...line.split(" "), "--http-addr", machine.url]));
  expect((await konsul("service register web --port 80 --ttl 1h"))[2]).not.toContain("not in effect");
  await untilBody(machine, "GET /services/web", ({ instances }) => instances?.length === 1);
  await nodes[0].stop();
  for (const [line, result] of [
    ["service maintenance web --enable", "Pending: the maintenance of instance web"],
    ["service maintenance web --enable", "Cannot tell whether a service loses"],
    ["service maintenance web --disable", "Pending: the end of the maintenance of instance web"],
    ["service register db --port 80", "db"],
    ["service heartbeat web", "web"],
    ["service deregister web", "web"],
  ]) {
    const [code, , messages] = await konsul(line);
    expect([line, code, messages.match(/not in effect yet/g)?.length]).toEqual([line, 0, 1]);
    expect(messages).toContain(result);
  }
});
