import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

afterAll(stopAgents);

test.each(["kv diff a/ --from 0", "kv history --prefix a/"])(
  "%s catches up by a read of keys if the server rejects consistent on /changes",
  async (line) => {
    const agent = await startAgent();
    await agent.call("PUT /kv/a/1", "value");
    const served: string[] = [];
    await using older = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async ({ url }) => {
        const { pathname, search, searchParams } = new URL(url);
        if (pathname === "/changes" && searchParams.has("consistent"))
          return Response.json(
            { error: "bad_request", message: "", request_id: "1", field: "consistent" },
            { status: 400 },
          );
        served.push(`${pathname} ${searchParams.get("consistent")}`);
        return fetch(`${agent.url}${pathname}${search}`);
      },
    });
    const { code, out } = await konsul(line.split(" "), { url: older.url.origin });
    expect([code, out]).toEqual([0, expect.stringContaining("a/1")]);
    expect(served).toEqual(["/kv/ true", "/changes null"]);
  },
);
