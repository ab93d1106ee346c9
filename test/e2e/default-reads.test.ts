import { afterEach, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { until } from "../until.ts";
import { cleanUp, SHORT_TIMEOUTS, startAgent, temporaryFolder } from "./agent-process.ts";
import { joinFlag, site, untilWhole } from "./site.ts";

const TOKEN = "5c1f3a52-8f0e-4c57-9d0b-3a4f6a1c2b7e";

afterEach(cleanUp);

test.each([
  ["SIGKILL", []],
  ["SIGSTOP", ["--acl-enabled", `--acl-initial-management-token=${TOKEN}`]],
])("default reads at the other agents wait for the election after %s of the leader", async (signal, acl) => {
  const one = site(3);
  const servers = [];
  for (const at of [0, 1, 2]) servers.push(await startAgent(one.joiningFlags(at, ...SHORT_TIMEOUTS, ...acl)));
  const flags = ["--client", "--node-name=app", "--join-token=secret", `--data-dir=${temporaryFolder()}`];
  const client = await startAgent([...flags, joinFlag(...one.peer)]);
  const headers = acl.length === 0 ? {} : { "x-konsul-token": TOKEN };

  // An election may outlast the wait on a busy machine. Then the reads fail, and the round is repeated.
  await until("all reads of one failover succeed", async () => {
    const leader = await untilWhole(one.urls, TOKEN);
    const value = crypto.randomUUID();
    await until("the key is written", () => call(one.urls[leader], "PUT /kv/mode", value, headers), {
      is: ({ status }) => status === 200,
    });
    if (signal === "SIGKILL") await servers[leader].end(signal);
    else process.kill(servers[leader].child.pid, signal);
    const others = [...one.urls.toSpliced(leader, 1), client.url];
    const responses = await Promise.all(others.map(async (url) => call(url, "GET /kv/mode", undefined, headers)));
    if (signal === "SIGKILL") servers[leader] = await startAgent(one.joiningFlags(leader, ...SHORT_TIMEOUTS, ...acl));
    else process.kill(servers[leader].child.pid, "SIGCONT");
    for (const { status, body } of responses) expect(status === 503 ? value : body.value).toBe(value);
    return responses.every(({ status }) => status === 200);
  });
});
