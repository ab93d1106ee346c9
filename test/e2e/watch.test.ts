import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder, tracked, type AgentProcess } from "./agent-process.ts";

afterEach(cleanUp);

async function put(node: AgentProcess, key: string, value: string): Promise<void> {
  expect((await fetch(`${node.url}/kv/${key}`, { method: "PUT", body: value })).status).toBe(200);
}

async function watchers(node: AgentProcess): Promise<string | undefined> {
  return /^konsul_watchers (\d+)$/m.exec(await (await fetch(`${node.url}/metrics`)).text())?.[1];
}

describe("GET /watch", () => {
  test("is followed by konsul kv watch, across a restart of the agent", async () => {
    const flags = ["--data-dir", join(temporaryFolder(), "data")];
    const node = await startAgent(flags);
    const port = new URL(node.url).port;
    const child = Bun.spawn([KONSUL, "kv", "watch", "--prefix", "a/", "--http-addr", node.url], {
      stdout: "pipe",
      stderr: "ignore",
    });
    let seen = "";
    const reading = (async () => {
      for await (const chunk of child.stdout) seen += Buffer.from(chunk).toString();
    })();
    await until("the watch is open", () => watchers(node), { equals: "1" });
    // The key has not changed yet. A change during the cut must be reported all the same.
    await node.end("SIGKILL");
    const between = await startAgent(flags);
    await put(between, "a/1", "one");
    await between.end("SIGTERM");
    const again = await startAgent([...flags, "--port", port]);
    await until("the watch reports the write", () => seen.includes("put a/1 one\n"));
    await put(again, "a/2", "two");
    await until("the watch reports the write", () => seen.includes("put a/2 two\n"));
    child.kill("SIGKILL");
    await reading;
  });
});

test("konsul kv watch connects again when its agent's machine falls silent", async () => {
  const positions: (string | null)[] = [];
  const headers = { "X-Konsul-Index": "7" };
  // Keeps connections open and sends nothing, not even the comment that every agent sends.
  const silent = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    idleTimeout: 0,
    fetch: ({ url }) => {
      if (!url.includes("/watch?")) return Response.json({}, { headers });
      positions.push(new URL(url).searchParams.get("last_event_id"));
      const start = (controller: ReadableStreamDefaultController): void => controller.enqueue(": watching\nid: 7\n\n");
      return new Response(new ReadableStream({ start }), { headers });
    },
  });
  const command = [KONSUL, "kv", "watch", "k", `--http-addr=127.0.0.1:${silent.port}`, "--timeout=1s"];
  const child = tracked(Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] }));
  await until("the watch reports the write", () => positions.length, { is: (count) => count >= 2 });
  expect(positions).toEqual([null, "7"]);
  child.kill("SIGKILL");
  await silent.stop(true);
}, 300_000);

describe("konsul kv export and import", () => {
  test("carry every byte and flag to another agent, in both formats", async () => {
    const node = await startAgent(["--dev"]);
    const { url } = node;
    await konsul(["kv", "put", "t/text", "héllo\n", "--flags", "18446744073709551615"], { url });
    await konsul(["kv", "put", "t/bytes", "-"], { url, input: Uint8Array.of(0, 255, 254, 10) });
    await konsul(["kv", "put", "t/empty", ""], { url });
    for (let at = 0; at < 150; at += 1) await put(node, `t/many/${at}`, "x".repeat(at));
    for (const format of [[], ["--consul"]]) {
      const file = join(temporaryFolder(), "export");
      const exported = await konsul(["kv", "export", "t/", ...format], { url });
      await Bun.write(file, exported.out);
      const other = await startAgent(["--dev"]);
      const imported = await konsul(["kv", "import", file], { url: other.url });
      expect([imported.code, imported.problems]).toEqual([0, expect.stringContaining("Imported 153 keys:")]);
      expect((await konsul(["kv", "export", "t/"], { url: other.url })).out).toBe(
        (await konsul(["kv", "export", "t/"], { url })).out,
      );
      await other.end("SIGTERM");
    }
  });

  test("write nothing when a line is wrong, and name it", async () => {
    const { url } = await startAgent(["--dev"]);
    const input = new TextEncoder().encode('{"key":"a","value":"1"}\n{"key":"b"}\n');
    const { code, problems } = await konsul(["kv", "import", "-"], { url, input });
    expect([code, problems]).toEqual([1, expect.stringContaining("Line 2")]);
    expect((await fetch(`${url}/kv/a`)).status).toBe(404);
  });
});
