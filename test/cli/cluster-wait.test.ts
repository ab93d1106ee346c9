import { afterAll, beforeAll, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { SOON_MISSED, startCluster, startMachine, stopAgents, type TestAgent } from "../api/agent.ts";
import { until } from "../until.ts";
import { captured } from "./in-process.ts";

let cluster: Awaited<ReturnType<typeof startCluster>>;
let server: TestAgent;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, ...SOON_MISSED });
  [server] = cluster.nodes;
});
afterAll(stopAgents);

/** The exit code, and the last message. */
async function wait(flags: string, { url = server.url, token = cluster.token } = {}) {
  const words = ["cluster", "wait", ...flags.split(" ").filter(Boolean), "--http-addr", url];
  const [code, , messages] = await captured(async () => run(token === "" ? words : [...words, "--token", token]));
  return [code, messages.trim().split("\n").at(-1)];
}

const timedOut = (state: string) => [1, expect.stringContaining(`konsul: Timed out after 0s. ${state}`)];

test("conditions of the servers hold together, and a timeout names the present state", async () => {
  const healthy = "3 of 3 voters healthy; failure tolerance 1";
  expect(await wait("")).toEqual([0, healthy]);
  expect(await wait("--voters 3 --failure-tolerance 1")).toEqual([0, healthy]);
  for (const flags of ["--voters 2", "--voters 5", "--voters 3 --failure-tolerance 2"])
    expect(await wait(`${flags} --timeout 0s`)).toEqual(timedOut(healthy));
  const { id } = (await server.call("GET /cluster/leader", undefined, { "x-konsul-token": cluster.token })).body;
  expect(await wait(`--leader ${id}`)).toEqual([0, `${id} is the leader`]);
  expect(await wait("--leader nobody --timeout 0s")).toEqual(timedOut(`${id} is the leader`));
});

test("it waits for a client agent and a service that do not exist yet", async () => {
  expect(await wait("--machine m1 --timeout 0s")).toEqual(timedOut("The client agent m1 is not connected"));
  expect(await wait("--machines 1 --timeout 0s")).toEqual(timedOut("0 client agents are connected"));
  expect(await wait("--service web --timeout 0s")).toEqual(timedOut("web has 0 passing instances"));
  const waiting = wait("--machine m1 --machines 1 --service web");
  const machine = await startMachine(cluster.peers, { "acl.enabled": true, "raft.node_name": "m1" });
  const headers = { "x-konsul-token": cluster.token };
  await machine.call("PUT /register", { name: "web", port: 80 }, headers);
  expect(await waiting).toEqual([0, "web has 1 passing instance"]);
  await machine.call("PUT /register", { name: "web", id: "silent", port: 81, ttl: "1h" }, headers);
  await machine.call("PUT /health/check/service:web:silent", { status: "critical" }, headers);
  const flags = "--service web --instances 2 --timeout 0s";
  await until("one instance passes", async () => (await wait(flags, machine))[1]?.endsWith("1 passing instance"));
});

test("a denied token ends the wait at once, and readiness needs none", async () => {
  expect(await wait("--timeout 1h", { token: "" })).toEqual([1, expect.stringContaining("Pass a token")]);
  expect(await wait("--ready", { token: "" })).toEqual([0, "The agent is ready"]);
});

test.each(["--voters three", "--voters 0", "--machines 1.5", "--instances 2", "--timeout 5"])(
  "%s is a usage error",
  async (flags) => expect((await wait(flags))[0]).toBe(2),
);

test("an agent that is not running is waited for, and a lost server is not healthy", async () => {
  const lost = cluster.nodes[2];
  await lost.stop();
  expect(await wait("--ready --timeout 0s", lost)).toEqual(timedOut("Cannot reach the agent"));
  await until("the loss is noticed", async () => (await wait("--timeout 0s"))[1]?.endsWith("is unreachable"));
  for (const flags of ["", "--voters 3", "--failure-tolerance 1"])
    expect(await wait(`${flags} --timeout 0s`)).toEqual(timedOut("2 of 3 voters healthy; failure tolerance 0"));
  expect((await wait("--failure-tolerance 0"))[0]).toBe(0);
});
