import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

interface Check {
  readonly id: string;
  readonly status: string;
  readonly output: string;
}

async function checksOf(url: string): Promise<readonly Check[]> {
  const answer: { readonly checks?: readonly Check[] } = Object(await (await fetch(`${url}/health/checks`)).json());
  return answer.checks ?? [];
}

async function untilStatus(url: string, wanted: string): Promise<Check> {
  const isWanted = ({ status, output }) => status === wanted && output !== "not checked yet";
  return (await until(`a check is ${wanted}`, () => checksOf(url), { is: (checks) => checks.some(isWanted) })).find(
    isWanted,
  )!;
}

async function register(url: string, body: unknown): Promise<Response> {
  return fetch(`${url}/register`, { method: "PUT", body: JSON.stringify(body) });
}

const WEB = { name: "web", address: "127.0.0.1", port: 80 };

describe("checks that the cluster runs", () => {
  test.if(requires("prlimit"))(
    "are not called critical where the node can open no more files, and the node lives",
    async () => {
      const { url, child } = await startAgent(["--dev", "--checks-allow", "127.0.0.0/8"]);
      const checks = [{ name: "up", http: `${url}/health/live`, interval: "500ms" }];
      await (await register(url, { ...WEB, checks })).text();
      await untilStatus(url, "passing");
      // From here on no new file can be opened, so all requests use the open connection.
      expect(Bun.spawnSync(["prlimit", `--pid=${child.pid}`, "--nofile=1:"]).success).toBe(true);
      expect((await untilStatus(url, "warning")).output).toContain("this server can open no more files");
      expect(child.exitCode).toBeNull();
    },
  );

  test("show the state of their target on every node, and go on when the node that runs them dies", async () => {
    const cluster = await startThreeNodes(["--checks-allow", "127.0.0.0/8"]);
    let isFine = true;
    const askedAt: number[] = [];
    const watched = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: () => {
        askedAt.push(performance.now());
        return new Response("busy", { status: isFine ? 200 : 503 });
      },
    });
    const target = `http://127.0.0.1:${watched.port}/`;
    const flags = ["--address", "127.0.0.1", "--port", "80", "--check-http", target, "--check-interval", "500ms"];
    const made = await konsul(["service", "register", "web", ...flags], { url: cluster.leader.url });
    expect([made.code, made.problems]).toEqual([0, expect.stringContaining("Registered web")]);
    for (const { url } of cluster.nodes) {
      expect(await untilStatus(url, "passing")).toMatchObject({ id: "service:web:web:http" });
    }
    const report = { method: "PUT", body: JSON.stringify({ status: "passing" }) };
    expect((await fetch(`${cluster.leader.url}/health/check/service:web:web:http`, report)).status).toBe(400);
    await cluster.leader.end("SIGKILL");
    isFine = false;
    const others = cluster.nodes.filter((node) => node !== cluster.leader);
    for (const { url } of others) {
      expect((await untilStatus(url, "critical")).output).toStartWith("HTTP 503");
      expect((await fetch(`${url}/services/web?passing`)).status).toBe(200);
    }
    const [other] = others;
    const first = askedAt.length;
    await until("the check has run again", () => askedAt.length, { is: (count) => count > first + 8 });
    // One node at a time runs the check, twice a second. Two nodes would need half the time. A busy machine can only be
    // slower.
    expect(askedAt[first + 8] - askedAt[first]).toBeGreaterThan(3000);
    isFine = true;
    expect((await untilStatus(other?.url ?? "", "passing")).output).toStartWith("HTTP 200");
    await watched.stop(true);
  });
});
