import { afterEach, describe, expect, test } from "bun:test";
import { Konsul } from "../../src/client/package.ts";
import { konsul as command } from "../cli/command.ts";
import { SOON_MISSED, startCluster, startMachine, stopAgents } from "./agent.ts";
import { delayFollowers } from "./late-followers.ts";

afterEach(stopAgents);

describe.each([false, true])("with ACLs: %p", (hasAcls) => {
  test("each acknowledged write is in the next default read at every agent, although followers lag", async () => {
    const { leader, followers, peers, token } = await startCluster({ "acl.enabled": hasAcls });
    const client = await startMachine([followers[0].peer, ...peers]);
    const headers = { "x-konsul-token": token };
    const endDelay = delayFollowers();
    try {
      for (const value of ["1", "2", "3"]) {
        expect((await leader.call("PUT /kv/app/mode", value, headers)).status).toBe(200);
        const reads = [leader, ...followers, client].flatMap((agent) => [
          agent.call("GET /kv/app/mode", undefined, headers).then(({ body }) => body.value),
          ...["", "&at=0", "&index=0"].map(async (more) => {
            const { body } = await agent.call(`GET /kv/?prefix=app/${more}`, undefined, headers);
            return body.entries[0]?.value;
          }),
        ]);
        expect(await Promise.all(reads)).toEqual(reads.map(() => value));
      }
    } finally {
      endDelay();
    }
  });
});

test("without a quorum, only a read that names the state it accepts is served", async () => {
  const { leader, followers, untilApplied } = await startCluster(SOON_MISSED);
  const [survivor, other] = followers;
  const index = (await leader.call("PUT /kv/a", "old")).body.modify_index;
  await leader.call("PUT /kv/app/colour", "blue");
  await leader.call("PUT /register", { name: "web", address: "10.0.0.1", port: 80 });
  await untilApplied();
  await other.stop();
  await leader.stop();

  const statuses = async (paths) =>
    Object.fromEntries(await Promise.all(paths.map(async (one) => [one, (await survivor.call(`GET ${one}`)).status])));
  const all = (paths, status) => Object.fromEntries(paths.map((one) => [one, status]));
  const current = ["/kv/a", "/kv?key=a", "/kv/a?consistent", "/kv/a?index=0", "/kv/", "/kv/?at=0", "/kv/missing"];
  expect(await statuses(current)).toEqual(all(current, 503));
  const named = ["consistent=false", "max_stale=1h", `min_index=${index}`, "index=1", `at=${index}`];
  const local = [...named.flatMap((query) => [`/kv/a?${query}`, `/kv/?${query}`]), "/services/web", "/v1/kv/a?stale"];
  local.push("/kv/?rows&max_age=1s");
  expect(await statuses(local)).toEqual(all(local, 200));

  const run = async (line) => command(line.split(" "), { url: survivor.url });
  const reads = ["kv get a", "kv list", "kv export", "kv env app"];
  for (const { code, out } of await Promise.all(reads.map(async (line) => run(`${line} --timeout=100ms`))))
    expect([code === 0, out]).toEqual([false, ""]);
  for (const { code, out } of await Promise.all(reads.map(async (line) => run(`${line} --stale`))))
    expect([code, out === ""]).toEqual([0, false]);

  const konsul = new Konsul({ addresses: [survivor.url], onError: () => {} });
  expect((await konsul.kv.get("a", { stale: true }))?.value).toBe("old");
  expect(await Array.fromAsync(konsul.kv.list({ prefix: "app/", stale: true }))).toHaveLength(1);
  expect((await konsul.kv.history("a", { stale: true })).versions).toHaveLength(1);
  for await (const entry of konsul.kv.watch({ key: "a", stale: true })) {
    expect(entry?.value).toBe("old");
    break;
  }
  await konsul.close();
});

test("a client agent serves the catalog from its cache with consistent=false", async () => {
  const { nodes, peers } = await startCluster({}, 1);
  await nodes[0].call("PUT /register", { name: "web", address: "10.0.0.1", port: 80 });
  const client = await startMachine(peers);
  await nodes[0].stop();
  expect((await client.call("GET /services/web?consistent=false")).status).toBe(200);
  expect((await client.call("GET /services/web?consistent")).status).toBe(503);
});
