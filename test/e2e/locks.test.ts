import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until, untilLines } from "../until.ts";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder, tracked, type AgentProcess } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

interface Answer {
  readonly status: number;
  readonly body: {
    readonly id?: string;
    readonly error?: string;
    readonly field?: string;
    readonly message?: string;
    readonly session?: string | null;
    readonly retry_after_ms?: number;
    readonly lock_index?: number;
    readonly ttl?: string | null;
    readonly lock_delay?: string;
    readonly locks?: number;
    readonly keys?: readonly string[];
    readonly sessions?: readonly { readonly id: string }[];
    readonly value?: string;
  };
}

async function call(node: AgentProcess, method: string, path: string, body?: unknown): Promise<Answer> {
  const sent = body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) };
  const answer = await fetch(`${node.url}${path}`, { method, ...sent });
  const fields: Answer["body"] = Object(await answer.json());
  return { status: answer.status, body: fields };
}

async function open(node: AgentProcess, terms: Readonly<Record<string, unknown>> = {}): Promise<string> {
  const { status, body } = await call(node, "POST", "/sessions", { ttl: "1h", lock_delay: "0s", ...terms });
  expect(status).toBe(200);
  return body.id ?? "";
}

/**
 * Whether the process still runs. An ended process exists without a command line until its parent reads its exit code.
 */
function isAtWork(pid: number): boolean {
  const path = `/proc/${pid}/cmdline`;
  return existsSync(path) && readFileSync(path, "utf8") !== "";
}

describe("konsul lock", () => {
  test("runs commands one at a time, gives back their codes, and frees the lock at once", async () => {
    const node = await startAgent(["--dev"]);
    const { url } = node;
    const file = join(temporaryFolder(), "tokens");
    const script = `echo start >> ${file}; sleep 0.1; echo $KONSUL_LOCK_INDEX >> ${file}; exit 7`;
    const runs = await Promise.all(
      Array.from({ length: 4 }, async () => konsul(["lock", "k", "--", "sh", "-c", script], { url })),
    );
    expect(runs.map(({ code }) => code)).toEqual([7, 7, 7, 7]);
    const lines = readFileSync(file, "utf8").trim().split("\n");
    expect(lines.filter((_, at) => at % 2 === 0)).toEqual(["start", "start", "start", "start"]);
    const tokens = lines.filter((_, at) => at % 2 === 1).map(Number);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
    expect(new Set(tokens).size).toBe(4);
    expect((await call(node, "GET", "/sessions")).body.sessions).toEqual([]);
    expect((await konsul(["lock", "k", "--", "no-such-program"], { url })).code).toBe(127);
    expect((await konsul(["lock", "k"], { url })).code).toBe(2);
    const holder = await open(node);
    await call(node, "PUT", `/kv/k?acquire=${holder}`, "");
    const late = await konsul(["lock", "k", "--wait", "300ms", "--", "true"], { url });
    expect([late.code, late.problems]).toEqual([1, expect.stringContaining("not acquired in time")]);
  });

  test("leaves nothing at work that a script began, when the lock is lost and when it is told to stop", async () => {
    const node = await startAgent(["--dev"]);
    const file = join(temporaryFolder(), "pid");
    // The shell waits for a child process.
    const script = `sh -c 'echo $$ > ${file}; exec sleep 60'; true`;
    const begin = async (): Promise<{ readonly child: Bun.Subprocess; readonly worker: number }> => {
      rmSync(file, { force: true });
      const command = [KONSUL, "lock", "k", `--http-addr=${node.url}`, "--lock-delay=0s", "--", "sh", "-c", script];
      const child = tracked(Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] }));
      return { child, worker: Number((await untilLines(file))[0]) };
    };
    const lost = await begin();
    const { body } = await call(node, "GET", "/kv/k");
    await call(node, "DELETE", `/sessions/${body.session}`);
    expect(await lost.child.exited).toBe(1);
    expect(isAtWork(lost.worker)).toBe(false);
    const told = await begin();
    told.child.kill("SIGTERM");
    expect(await told.child.exited).toBe(143);
    expect(isAtWork(told.worker)).toBe(false);
  });

  test("leaves nothing at work either where its command holds another lock, and does not end when it is told to", async () => {
    const node = await startAgent(["--dev"]);
    const file = join(temporaryFolder(), "pid");
    const script = `trap "" TERM; echo $$ > ${file}; while :; do sleep 0.1; done`;
    const locked = (key: string): readonly string[] => [KONSUL, "lock", key, `--http-addr=${node.url}`, "--"];
    const command = [...locked("outer"), ...locked("inner"), "sh", "-c", script];
    const outer = tracked(Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] }));
    await untilLines(file);
    const { body } = await call(node, "GET", "/kv/outer");
    await call(node, "DELETE", `/sessions/${body.session}`);
    expect(await outer.exited).toBe(1);
    const worker = Number(readFileSync(file, "utf8"));
    const wasAtWork = isAtWork(worker);
    if (wasAtWork) process.kill(worker, "SIGKILL");
    expect(wasAtWork).toBe(false);
  }, 300_000);

  test("stops its command when the lock is taken away", async () => {
    const node = await startAgent(["--dev"]);
    const file = join(temporaryFolder(), "started");
    const running = konsul(["lock", "k", "--", "sh", "-c", `touch ${file}; exec sleep 60`], { url: node.url });
    await until("the command has created its file", () => existsSync(file));
    const { body } = await call(node, "GET", "/kv/k");
    await call(node, "DELETE", `/sessions/${body.session}`);
    const { code, problems } = await running;
    expect([code, problems]).toEqual([1, expect.stringContaining("was lost")]);
  });

  test("keeps its lock when it is told once that its address asks too often", async () => {
    const node = await startAgent(["--dev", "--http-rate-limit=5"]);
    const file = join(temporaryFolder(), "started");
    const command = ["lock", "k", "--ttl", "6s", "--", "sh", "-c", `touch ${file}; exec sleep 5`];
    const running = konsul(command, { url: node.url });
    await until("the command has created its file", () => existsSync(file));
    // Lasts beyond the first renewal.
    for (const end = performance.now() + 2500; performance.now() < end;) await fetch(node.url);
    expect(await running).toEqual({ code: 0, out: "", problems: "" });
  }, 300_000);

  test("stops its command within the TTL when the agent is gone", async () => {
    const node = await startAgent(["--dev"]);
    const file = join(temporaryFolder(), "started");
    const command = ["lock", "k", "--ttl", "1s", "--timeout", "1s", "--", "sh", "-c", `touch ${file}; exec sleep 60`];
    const running = konsul(command, { url: node.url });
    await until("the command has created its file", () => existsSync(file));
    await node.end("SIGKILL");
    const { code, problems } = await running;
    expect([code, problems]).toEqual([1, expect.stringContaining("could not be renewed")]);
  });
});

test("konsul lock waits for a leader if there is none at its start", async () => {
  const { leader, followers } = await startThreeNodes();
  const [near, far] = followers;
  far.child.kill("SIGSTOP");
  await leader.end("SIGKILL");
  const running = konsul(["lock", "k", "--", "true"], { url: near.url });
  await Bun.sleep(2000);
  far.child.kill("SIGCONT");
  expect(await running).toEqual({ code: 0, out: "", problems: "Waiting for the cluster\n" });
}, 300_000);

test("three nodes: a holder that dies loses its lock to one that waits on a follower, and keeps it over a dead leader", async () => {
  const { leader, followers } = await startThreeNodes();
  const [near, far] = followers;
  const holder = await open(near, { ttl: "3s", lock_delay: "500ms" });
  const token = (await call(near, "PUT", `/kv/k?acquire=${holder}`, "holder")).body.lock_index ?? Infinity;
  await leader.end("SIGKILL");
  // The new leader grants the full TTL again. Renewals work through either node.
  const renew = async (): Promise<boolean> => {
    // Until a new leader is known, a redirect may still lead to the dead one.
    const answer = await call(far, "PUT", `/sessions/${holder}/renew`).catch(() => undefined);
    return answer?.status === 200;
  };
  await until("the session is renewed", renew);
  expect((await call(near, "GET", "/kv/k?consistent")).body.session).toBe(holder);
  const file = join(temporaryFolder(), "token");
  const waiting = Bun.spawn(
    [KONSUL, "lock", "k", `--http-addr=${far.url}`, "--", "sh", "-c", `echo $KONSUL_LOCK_INDEX > ${file}`],
    { stdio: ["ignore", "ignore", "ignore"] },
  );
  expect(await waiting.exited).toBe(0);
  expect(Number(readFileSync(file, "utf8"))).toBeGreaterThan(token);
  expect((await call(near, "GET", `/sessions/${holder}?consistent`)).status).toBe(404);
}, 300_000);

test("konsul lock runs nothing under a lock that it heard of too late, and goes on waiting with another session", async () => {
  const ttlMs = 1000;
  const sessions = ["first", "second"];
  const agent = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async ({ method, url }) => {
      const { pathname, searchParams } = new URL(url);
      if (pathname === "/sessions") return agentJson({ id: sessions.shift() });
      // Plays a leader that stood still: its answers stem from a time when the session was alive.
      if (`${pathname}${searchParams.get("acquire")}`.includes("first")) await Bun.sleep(2 * ttlMs);
      else if (method === "GET") await Bun.sleep(100);
      return agentJson({ session: "second", lock_index: 7, modify_index: 7 });
    },
  });
  try {
    const command = ["sh", "-c", "echo $KONSUL_LOCK_SESSION"];
    const ran = await konsul(["lock", "k", "--ttl", `${ttlMs}ms`, "--", ...command], { url: agent.url.origin });
    expect([ran.code, ran.out]).toEqual([0, "second\n"]);
  } finally {
    await agent.stop(true);
  }
});

/** With a header by which the client tells an agent from a proxy. */
function agentJson(body: unknown, { status = 200 } = {}): Response {
  return Response.json(body, { status, headers: { "X-Konsul-Index": "1" } });
}
