import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, type AgentProcess } from "./agent-process.ts";
import { buildSabotaged } from "./sabotage/sabotaged-build.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

/** Three voters that forward writes themselves. The first one returned is the leader. */
async function startForwarding(): Promise<readonly [AgentProcess, AgentProcess, AgentProcess]> {
  const { leader, followers } = await startThreeNodes(["--follower-writes=forward"]);
  return [leader, ...followers];
}

async function put(node: AgentProcess, key: string, value: string): Promise<Response | undefined> {
  const request = { method: "PUT", body: value, redirect: "manual" } as const;
  return fetch(`${node.url}/kv/${key}`, request).catch(() => undefined);
}

describe("with follower_writes forward", () => {
  test("a leader that takes no proposals of followers gets the request itself", async () => {
    const old = buildSabotaged({
      file: "src/agent/server/start-node.ts",
      line: 'peers.serve("propose", ({ body }, answer) => replica.proposeForwarded(body, answer));',
      broken: "",
    });
    const { leader, followers } = await startThreeNodes(["--follower-writes=forward"], undefined, old);
    expect((await put(followers[0], "a", "1"))?.status).toBe(200);
    expect(await (await fetch(`${leader.url}/kv/a?raw&consistent`)).text()).toBe("1");
  });

  test("when the leader is killed under load, every success is found and every failure is told apart", async () => {
    const [leader, follower, other] = await startForwarding();
    const outcomes = new Map<string, number>();
    let isOver = false;
    const client = async (name: number): Promise<void> => {
      for (let at = 0; !isOver; at += 1) {
        const key = `c${name}-${at}`;
        outcomes.set(key, (await put(follower, key, key))?.status ?? 0);
      }
    };
    const clients = [0, 1, 2, 3].map(client);
    await until("more writes are acknowledged", () => outcomes.size, { is: (count) => count >= 200 });
    await leader.end("SIGKILL");
    const before = [...outcomes.values()].filter((status) => status === 200).length;
    await until(
      "more writes are acknowledged",
      () => [...outcomes.values()].filter((status) => status === 200).length >= before + 100,
    );
    isOver = true;
    await Promise.all(clients);
    expect([...new Set(outcomes.values())].filter((status) => ![200, 503, 504].includes(status))).toEqual([]);
    for (const [key, status] of outcomes) {
      const found = await fetch(`${other.url}/kv/${key}?raw&consistent`);
      if (status === 200) expect(await found.text()).toBe(key);
      // 503 says that the write did not happen.
      if (status === 503) expect(found.status).toBe(404);
    }
  });
});

test("a token that was taken away writes nothing through a follower, however little time has passed", async () => {
  let admin = "";
  const bootstrap = async ({ url }: AgentProcess): Promise<string> => {
    admin = String(Object(await (await fetch(`${url}/acl/bootstrap`, { method: "POST" })).json()).secret);
    return admin;
  };
  const { leader, followers } = await startThreeNodes(["--acl-enabled"], bootstrap);
  const asAdmin = async (path: string, method: string, body?: unknown): Promise<Response> =>
    fetch(`${leader.url}${path}`, {
      method,
      headers: { "X-Konsul-Token": admin, "Content-Type": "application/json" },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  const write = async (token: string): Promise<number> =>
    (await fetch(`${followers[0].url}/kv/a`, { method: "PUT", body: "1", headers: { "X-Konsul-Token": token } }))
      .status;
  for (let round = 0; round < 20; round += 1) {
    const made = await asAdmin("/acl/tokens", "POST", { policies: ["global-management"] });
    const { secret, accessor_id: accessor }: { readonly secret: string; readonly accessor_id: string } = Object(
      await made.json(),
    );
    expect(await write(secret)).toBe(200);
    expect((await asAdmin(`/acl/tokens/${accessor}`, "DELETE")).status).toBe(200);
    expect(await write(secret)).toBe(401);
  }
});
