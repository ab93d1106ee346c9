import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, type AgentProcess } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

interface Answer {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
}

/** An answer as curl sees it. */
async function curl(...words: readonly string[]): Promise<Answer> {
  const child = Bun.spawn(["curl", "--silent", "--include", "--max-time", "30", ...words], {
    stdout: "pipe",
    stderr: "ignore",
  });
  const text = await new Response(child.stdout).text();
  await child.exited;
  // The redirects come first, each with its own header.
  const parts = text.split("\r\n\r\n");
  const [line = "", ...headers] = (parts.at(-2) ?? "").split("\r\n");
  return {
    status: Number(line.split(" ")[1]),
    headers: new Map(
      headers.map((header) => [
        header.slice(0, header.indexOf(":")).toLowerCase(),
        header.slice(header.indexOf(":") + 2),
      ]),
    ),
    body: parts.at(-1) ?? "",
  };
}

function errorOf({ body }: Answer): unknown {
  return Object(JSON.parse(body)).error;
}

async function freeze(node: AgentProcess): Promise<void> {
  node.child.kill("SIGSTOP");
}

describe("answers to clients", () => {
  test.if(requires("curl"))(
    "from a follower with follower_writes redirect: 307, which curl and fetch follow with the body",
    async () => {
      const { leader, followers } = await startThreeNodes(["--follower-writes=redirect"]);
      const url = `${followers[0].url}/kv/a?flags=3`;
      const redirect = await curl("-X", "PUT", "--data-binary", "one", url);
      expect([redirect.status, redirect.headers.get("location"), errorOf(redirect)]).toEqual([
        307,
        `${leader.url}/kv/a?flags=3`,
        "not_leader",
      ]);
      const followed = await curl(
        "--location",
        "-X",
        "PUT",
        "-H",
        "Content-Type: text/plain",
        "--data-binary",
        "one",
        url,
      );
      expect(followed.status).toBe(200);
      expect((await fetch(url, { method: "PUT", body: "two" })).status).toBe(200);
      expect((await curl(`${followers[1].url}/kv/a?raw&consistent`)).body).toBe("two");
    },
    300_000,
  );

  test.if(requires("curl"))(
    "without a leader: 503 with Retry-After for requests that need one, 200 for the others",
    async () => {
      const { leader, followers } = await startThreeNodes();
      const [last, other] = followers;
      expect((await curl("-X", "PUT", "--data-binary", "one", `${last.url}/kv/a`)).status).toBe(200);
      await until("the value is replicated", async () => (await curl(`${last.url}/kv/a?raw`)).body, { equals: "one" });
      await leader.end("SIGKILL");
      await other.end("SIGKILL");
      const write = ["-X", "PUT", "--data-binary", "two", `${last.url}/kv/a`];
      // For a moment the node still forwards to the former leader.
      const refused = await until("the node knows that it has no leader", () => curl(...write), {
        is: ({ status }) => status !== 504,
      });
      expect([refused.status, errorOf(refused)]).toEqual([503, "no_leader"]);
      expect(Number(refused.headers.get("retry-after"))).toBeGreaterThan(0);
      const byFetch = await fetch(`${last.url}/kv/a`, { method: "PUT", body: "two" });
      expect([byFetch.status, Object(await byFetch.json()).error]).toEqual([503, "no_leader"]);
      expect([503, 504]).toContain((await curl(`${last.url}/kv/a`)).status);
      expect((await curl(`${last.url}/kv/a?raw&consistent=false`)).body).toBe("one");
      const [noLeader, ready, live] = [
        await curl(`${last.url}/cluster/leader`),
        await curl(`${last.url}/health/ready`),
        await curl(`${last.url}/health/live`),
      ];
      expect([noLeader.status, ready.status, live.status]).toEqual([404, 503, 200]);
    },
    300_000,
  );

  test.if(requires("curl"))(
    "for a write that was handed to a leader that says no more: 504, which does not say that it failed",
    async () => {
      const { leader, followers } = await startThreeNodes(["--follower-writes=forward", "--limit-request-timeout=1s"]);
      await freeze(leader);
      const [answer, second] = await Promise.all([
        curl("-X", "PUT", "--data-binary", "one", `${followers[0].url}/kv/a`),
        fetch(`${followers[1].url}/kv/b`, { method: "PUT", body: "two" }),
      ]);
      expect([answer.status, errorOf(answer)]).toEqual([504, "outcome_unknown"]);
      expect(answer.body).toContain("may or may not have happened");
      expect(second.status).toBe(504);
      leader.child.kill("SIGCONT");
      for (const key of ["a", "b"]) {
        await until("a read succeeds", async () =>
          [200, 404].includes((await curl(`${leader.url}/kv/${key}?consistent`)).status),
        );
      }
      await until(
        "a write succeeds",
        async () => (await curl("-X", "PUT", "--data-binary", "x", `${followers[0].url}/kv/c`)).status,
        { equals: 200 },
      );
    },
    300_000,
  );
});
