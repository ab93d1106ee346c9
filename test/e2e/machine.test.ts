// A machine's agent while its servers die: each as a process of its own.
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, startAgent, type AgentProcess } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

async function startMachine(peerPorts: readonly number[], more: readonly string[] = []) {
  const join = peerPorts.map((port) => `127.0.0.1:${port}`).join(",");
  return startAgent(["--client", "--dev", `--join=${join}`, "--join-token=secret", "--dns-port=0", ...more]);
}

/** The server that speaks for the machine, by its place. */
const serverOf = (machine: AgentProcess): number =>
  Number(
    machine
      .log()
      .match(/server=node-(\d)/g)
      ?.at(-1)
      ?.at(-1),
  );

/** Makes keys that must not exist yet, one after the other: a write that was done twice would answer 409. */
async function writeOnce(machine: AgentProcess, isOver: () => boolean) {
  const answers: { readonly key: string; readonly status: number; readonly ms: number }[] = [];
  for (let at = 0; !isOver(); at += 1) {
    const begun = performance.now();
    const { status } = await fetch(`${machine.url}/kv/once-${at}?cas=0`, { method: "PUT", body: "1" });
    answers.push({ key: `once-${at}`, status, ms: performance.now() - begun });
    await Bun.sleep(5);
  }
  return answers;
}

describe("a machine whose server", () => {
  test.each([
    ["dies", "SIGKILL"],
    ["stands still", "SIGSTOP"],
  ] as const)("%s goes on with the next one, and no write is done twice", async (_, signal) => {
    const { nodes, leader, peerPorts } = await startThreeNodes();
    const machine = await startMachine(peerPorts);
    const first = serverOf(machine);
    let isOver = false;
    const writing = writeOnce(machine, () => isOver);
    await Bun.sleep(200);
    nodes[first]?.child.kill(signal);
    // A leader may have acknowledged a write that the others apply only after the election. Reads must not go back.
    const allowed = nodes[first] === leader ? ["not_found", "stale"] : ["not_found"];
    await until("the client agent uses another server", async () => {
      if (serverOf(machine) !== first) return true;
      expect(allowed).toContain((await (await fetch(`${machine.url}/kv/none`)).json()).error);
      return false;
    });
    // A write is taken again once there is a leader.
    await until(
      "a write succeeds",
      async () => (await fetch(`${machine.url}/kv/after`, { method: "PUT", body: "1" })).status,
      { equals: 200 },
    );
    expect((await fetch(`${machine.url}/kv/none`)).status).toBe(404);
    isOver = true;
    const answers = await writing;
    const odd = answers.filter(({ status }) => status !== 200);
    if (process.env["SHOW"] !== undefined) console.log(answers.length, odd, Math.max(...answers.map(({ ms }) => ms)));
    // Not done, or unknown: never done before.
    for (const { status } of odd) expect([503, 504]).toContain(status);
    for (const { key, status } of answers.slice(-20))
      if (status === 200) expect((await fetch(`${machine.url}/kv/${key}?consistent`)).status).toBe(200);
    if (signal === "SIGSTOP") nodes[first]?.child.kill("SIGCONT");
  });
});

test("a machine that dies is critical with all that runs there", async () => {
  const { nodes, peerPorts } = await startThreeNodes(["--agents-ttl=5s"]);
  const machine = await startMachine(peerPorts, ["--node-name=m1"]);
  const url = nodes[0]?.url;
  const states = async () => JSON.stringify(await (await fetch(`${url}/machines`)).json());
  await until("the client agent is connected", async () => (await states()).includes('"here"'));
  const body = JSON.stringify({ Node: "m1", Address: "a", Service: { Service: "web" } });
  expect((await fetch(`${url}/v1/catalog/register`, { method: "PUT", body })).status).toBe(200);
  machine.child.kill("SIGKILL");
  await until("the client agent is critical", async () => (await states()).includes('"state":"critical"'));
  expect(await (await fetch(`${url}/v1/health/service/web?passing`)).json()).toEqual([]);
});
