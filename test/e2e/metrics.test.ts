import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { cleanUp, startAgent, type AgentProcess } from "./agent-process.ts";

afterEach(cleanUp);

async function scrape({ url }: AgentProcess): Promise<string> {
  const answer = await fetch(`${url}/metrics`);
  expect(answer.headers.get("content-type")).toContain("text/plain");
  return answer.text();
}

/** The value of a series without labels, or with exactly these. */
function valueOf(text: string, series: string): number | undefined {
  const line = text.split("\n").find((one) => one.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}

describe("/metrics", () => {
  test.if(requires("prlimit"))("is answered also where no file can be opened", async () => {
    const node = await startAgent(["--dev"]);
    await scrape(node);
    // From here on no new file can be opened, so all requests use the open connection.
    expect(Bun.spawnSync(["prlimit", `--pid=${node.child.pid}`, "--nofile=1:"]).success).toBe(true);
    expect(valueOf(await scrape(node), "konsul_raft_state")).toBe(1);
  });
});
