import { afterAll, beforeAll, expect, test } from "bun:test";
import { cleanUp, startAgent, type AgentProcess } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { bootstrapExpectFlags, site, untilWhole } from "../site.ts";
import { until } from "../../until.ts";
import { PeerProxy } from "./peer-proxy.ts";
import { STEPS, type Step } from "./steps.ts";

const ROUNDS = process.env["KONSUL_LONG"] === "1" ? 8 : 1;
const REQUEST_MS_MAX = 1500;
/** Simultaneous writes in each trial: most on the forwarding node, some on the others. */
const [FORWARDED, ELSEWHERE] = [8, 2];

/** Writes on each survivor right after the fault, while a new leader is elected. */
const AFTERWARDS = 4;
const TRIES_MAX = 5;
/** This node redirects clients to the leader instead of forwarding their writes. */
const REDIRECTS = 2;

const VICTIMS = ["the leader", "the forwarder", "nobody"] as const;
type Victim = (typeof VICTIMS)[number];
/** A short run takes only one in so many steps. Steps without a dead node isolate all nodes for seconds. */
const EVERY: Readonly<Record<Victim, number>> = { "the leader": 1, "the forwarder": 3, nobody: 5 };

const { urls, peer: behind, flags } = site(3);
const before = freePorts(3);
const proxy = new PeerProxy();
const nodes: AgentProcess[] = [];

async function start(at: number): Promise<void> {
  await proxy.stand(`node-${at}`, { before: before[at] ?? 0, behind: behind[at] ?? 0 });
  nodes[at] = await startAgent(
    flags(
      at,
      `--raft-advertise-addr=127.0.0.1:${before[at]}`,
      ...bootstrapExpectFlags(before),
      `--follower-writes=${at === REDIRECTS ? "redirect" : "forward"}`,
      `--limit-request-timeout=${REQUEST_MS_MAX}ms`,
    ),
    {},
    { isReadyAwaited: false },
  );
}

beforeAll(async () => {
  await Promise.all([0, 1, 2].map(start));
  await untilWhole(urls);
});
afterAll(async () => {
  await cleanUp();
  proxy.stop();
});

interface Outcome {
  readonly key: string;
  /** Number of the node that got the request. */
  readonly at: number;
  /** 0: the connection broke. */
  readonly status: number;
  readonly index: number | undefined;
}

async function put(at: number, key: string): Promise<Outcome> {
  try {
    const answer = await fetch(`${urls[at]}/kv/${key}`, {
      method: "PUT",
      body: key,
      redirect: "manual",
      // A new connection for each request, as the client may repeat a request on a kept one.
      headers: { Connection: "close" },
    });
    const body: { readonly modify_index?: number } = Object(await answer.json());
    return { key, at, status: answer.status, index: body.modify_index };
  } catch {
    return { key, at, status: 0, index: undefined };
  }
}

/** The final value of a key; undefined: it was never written. */
async function found(
  key: string,
): Promise<{ readonly value: string; readonly indexes: readonly number[] } | undefined> {
  const answer = await until(`${key} is read`, () => fetch(`${urls[0]}/kv/${key}?consistent`).catch(() => undefined), {
    is: (read) => read?.status === 200 || read?.status === 404,
  });
  if (answer.status === 404) return undefined;
  const body: { readonly value: string; readonly create_index: number; readonly modify_index: number } = Object(
    await answer.json(),
  );
  return { value: body.value, indexes: [body.create_index, body.modify_index] };
}

/** One fault in the middle of a forwarded write. Other writes run beside it and after it. */
async function trial(step: Step, victim: Victim, name: string): Promise<readonly Outcome[]> {
  const leader = await untilWhole(urls);
  const forwarder = leader === 0 ? 1 : 0;
  const marker = `${name}-marker`;
  const cut = proxy.cutAt(step.cut({ leader: `node-${leader}`, forwarder: `node-${forwarder}`, marker }));
  const writes = [leader, 3 - leader - forwarder].flatMap((at) =>
    Array.from({ length: ELSEWHERE }, async (_, n) => put(at, `${name}-${at}-${n}`)),
  );
  for (let n = 0; n < FORWARDED; n += 1) writes.push(put(forwarder, n === 3 ? marker : `${name}-${n}`));
  const isCut = await Promise.race([cut.then(() => true), Promise.all(writes).then(() => false)]);
  const dead = victim === "the leader" ? leader : victim === "the forwarder" ? forwarder : undefined;
  if (isCut && dead !== undefined) {
    await nodes[dead]?.end("SIGKILL");
    proxy.fall(`node-${dead}`);
    proxy.thaw();
    for (const at of [0, 1, 2].filter((survivor) => survivor !== dead)) {
      for (let n = 0; n < AFTERWARDS; n += 1) writes.push(put(at, `${name}-after-${at}-${n}`));
    }
  }
  const all = await Promise.all(writes);
  for (const { at, status, key } of all) if (status === 0) expect([key, at]).toEqual([key, dead ?? -1]);
  if (isCut && dead !== undefined) await start(dead);
  proxy.thaw();
  await untilWhole(urls);
  // Without a cut the lead moved by itself in between. The writes are judged all the same.
  return isCut ? all : [...all, VOID];
}

const VOID: Outcome = { key: "", at: -1, status: -1, index: undefined };

type Count = "done" | "not done" | "unknown, done" | "unknown, not done" | "no answer";

/** Compares an answer with the stored value. */
async function judge({ key, status, index }: Outcome): Promise<Count> {
  const now = await found(key);
  if (now !== undefined) {
    // The key was written once. A second write would have changed one of the two indexes.
    expect([key, now.value, now.indexes[0]]).toEqual([key, key, now.indexes[1]]);
  }
  if (status === 200) {
    expect([key, now?.indexes[1]]).toEqual([key, index]);
    return "done";
  }
  if (status === 503 || status === 307 || status === 429) {
    expect([key, status, now]).toEqual([key, status, undefined]);
    return "not done";
  }
  expect([key, status === 504 || status === 0]).toEqual([key, true]);
  if (status === 0) return "no answer";
  return now === undefined ? "unknown, not done" : "unknown, done";
}

/** Repeats a step until its moment came, and judges all answers. */
async function countsOf(step: Step, victim: Victim, name: string): Promise<ReadonlyMap<Count, number>> {
  const counts = new Map<Count, number>();
  for (let tries = 1; tries <= TRIES_MAX; tries += 1) {
    const outcomes = await trial(step, victim, `${name}-${tries}`);
    for (const outcome of outcomes) {
      if (outcome === VOID) continue;
      const count = await judge(outcome);
      counts.set(count, (counts.get(count) ?? 0) + 1);
    }
    if (!outcomes.includes(VOID)) return counts;
  }
  throw new Error(`the moment "${step.name}" never came`);
}

test("any node dies at any step of a forwarded write: 200 is stored once, 503 and 307 are not stored, and all else was 504", async () => {
  const total = new Map<Count, number>();
  let trials = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const victim of VICTIMS) {
      for (const [place, step] of STEPS.entries()) {
        if (ROUNDS === 1 && place % EVERY[victim] !== 0) continue;
        const counts = await countsOf(step, victim, `r${round}-${VICTIMS.indexOf(victim)}-${place}`);
        for (const [what, count] of counts) total.set(what, (total.get(what) ?? 0) + count);
        trials += 1;
        const said = [...counts].map(([what, count]) => `${count} ${what}`).join(", ");
        if (round === 0) process.stderr.write(`    ${step.name}; ${victim} dies: ${said}\n`);
      }
    }
  }
  const said = [...total].map(([what, count]) => `${count} ${what}`).join(", ");
  console.log(`figure: outcomes of forwarded writes: ${trials} trials: ${said}; 0 told wrongly`);
  // Each kind of outcome must occur, or the test proves nothing about it.
  for (const count of ["done", "not done", "unknown, done", "unknown, not done"] as const) {
    expect([count, (total.get(count) ?? 0) > 0]).toEqual([count, true]);
  }
}, 1_200_000);
