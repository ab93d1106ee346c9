import { afterEach, expect, test } from "bun:test";
import { Konsul } from "../../src/client/package.ts";
import { call } from "../api/agent.ts";
import { requires, unmet } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL } from "./agent-process.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "./released-build.ts";
import { expectSameState } from "./state-hashes.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

/** Repeats the request if the lead moves meanwhile. */
async function done(url: string, request: string, body?) {
  const answer = await until(`${request} is decided`, () => call(url, request, body), {
    is: ({ status }) => status !== 503 && status !== 504,
  });
  expect([request, answer.text, answer.status]).toEqual([request, answer.text, 200]);
  return answer.body;
}

/** One write of each kind. */
async function writeAt(url: string, name: string) {
  await done(url, `PUT /kv/${name}?flags=7`, "text");
  await done(url, "POST /kv/txn", { operations: [{ op: "set", key: `${name}/txn`, value: "1" }] });
  const service = { name, address: "127.0.0.1", port: 80, tags: ["a"], meta: { zone: "b" }, ttl: "1h" };
  await done(url, "PUT /register", service);
  await done(url, "PUT /register", { ...service, id: "gone" });
  await done(url, `DELETE /deregister/${name}?id=gone`);
  await done(url, `PUT /health/check/service:${name}`, { status: "warning", output: "slow" });
  const { id } = await done(url, "POST /sessions", { name, ttl: "1h", lock_delay: "0s" });
  await done(url, `PUT /kv/${name}/lock?acquire=${id}`, "held");
  await done(url, `PUT /sessions/${id}/renew`);
}

/** Under any leader, a retry creates no second session, and the client library works. */
async function retrySessionAt(url: string, name: string) {
  const create = async () =>
    until("the session is decided", () => call(url, "POST /sessions", { ttl: "1h" }, { "Idempotency-Key": name }), {
      is: ({ status }) => status !== 503 && status !== 504,
    });
  const [first, second] = [await create(), await create()];
  expect([first.status, second.body.id]).toEqual([200, first.body.id]);
  await using konsul = new Konsul({ addresses: [url], timeout: "60s" });
  const key = `${name}/client`;
  await done(url, `PUT /kv/${key}?flags=7`, "100");
  const seen = await konsul.withLock(key, {}, async ({ fencingToken }) => {
    const { value, flags, lock_index: token } = await done(url, `GET /kv/${key}?consistent`);
    await konsul.kv.update(key, () => "150");
    return [value, flags, token - fencingToken];
  });
  const { value, flags, session } = await done(url, `GET /kv/${key}?consistent`);
  expect([seen, value, flags, session]).toEqual([["100", 7, 0], "150", 7, undefined]);
}

async function stateAt(url: string, names: readonly string[]) {
  const keys = await done(url, "GET /kv/?consistent");
  const services = await Promise.all(names.map(async (name) => done(url, `GET /services/${name}?consistent`)));
  const sessions = await done(url, "GET /sessions?consistent");
  // Fields that only one of the releases knows are no part of the compared state.
  const entries = keys.entries.map((entry) => ({ ...entry, ephemeral: undefined }));
  const instances = services.flatMap((service) =>
    service.instances.map(({ id, status, address, port, tags, meta, modify_index: index }) => [
      [id, status, address, port, tags, meta, index],
    ]),
  );
  return { entries, instances, sessions: sessions.sessions.map(({ id, name, locks }) => [id, name, locks]) };
}

/** The leaders after each of the three restarts: one of each release that still runs. */
const LEADERS = unmet("--long").length === 0 ? [0, 1, 2].map(() => [0, 1, 2]) : [[0, 2], [1, 2], [2]];

test.if(requires(RELEASE_HISTORY)).each([...RELEASES])(
  "nodes of $version and of this build work in one cluster, whichever of them leads, and after a rollback",
  async (release) => {
    const older = buildReleased(release);
    const { nodes, urls, restart } = await startThreeNodes([], undefined, older);
    const names: string[] = [];
    const expectOneState = async () => {
      const [one, ...others] = await Promise.all(urls.map(async (url) => stateAt(url, names)));
      for (const other of others) expect(other).toEqual(one);
    };
    for (const [at, node] of nodes.entries()) {
      await node.end("SIGTERM");
      const upgraded = await restart(at, KONSUL);
      for (const leader of LEADERS[at]) {
        await until("the chosen server leads", async () => {
          if ((await call(urls[0], "GET /cluster/leader")).body?.id === `node-${leader}`) return true;
          await call(urls[leader], "POST /cluster/transfer", { to: `node-${leader}` });
          return false;
        });
        for (const [asked, url] of urls.entries()) {
          names.push(`new-${at + 1}-leader-${leader}-asked-${asked}`);
          await writeAt(url, names.at(-1));
          await retrySessionAt(url, names.at(-1));
        }
        await expectOneState();
      }
      if (at > 0) continue;
      await upgraded.end("SIGTERM");
      const rolledBack = await restart(at, older);
      names.push("rolled-back");
      await writeAt(urls[at], "rolled-back");
      await expectOneState();
      await rolledBack.end("SIGTERM");
      await restart(at, KONSUL);
    }
    for (const url of urls)
      await until("the data is equal", async () => (await call(url, "GET /health")).body.data_comparison, {
        equals: "equal",
      });
    expect((await call(urls[0], "GET /cluster/upgrade")).body).toMatchObject({
      cluster_version: 8,
      next_version: null,
    });
  },
  900_000,
);

test.if(requires(RELEASE_HISTORY))(
  "beside servers of 2.2.0, instances that share an ID keep their maintenances",
  async () => {
    const older = buildReleased(RELEASES.find(({ version }) => version === "2.2.0"));
    const { nodes, urls, restart } = await startThreeNodes([], undefined, older);
    const register = (name, id, address) => ["PUT /register", { name, id, address, port: 80 }] as const;
    const drain = (name, id, enable = true) => [`PUT /services/${name}/maintenance?id=${id}&enable=${enable}`] as const;
    const send = async (url, requests) => {
      for (const [request, body] of requests) await done(url, request, body);
    };
    const expectStatuses = async (expected) => {
      for (const url of urls)
        for (const [name, status] of Object.entries(expected))
          expect([url, name, (await done(url, `GET /services/${name}?consistent`)).instances[0].status]).toEqual([
            url,
            name,
            status,
          ]);
    };
    // The upgraded server replays a duplicate as the others have applied it.
    await send(urls[0], [register("a", "old", "10.0.1.1"), register("b", "old", "10.0.1.2")]);
    await send(urls[0], [
      drain("a", "old"),
      drain("b", "old"),
      register("b", "old", "10.0.1.1"),
      drain("a", "old", false),
    ]);
    await send(urls[0], [["DELETE /deregister/a?id=old"], ["DELETE /deregister/b?id=old"]]);
    await nodes[2].end("SIGTERM");
    const upgraded = await restart(2, KONSUL);

    const [, , url] = urls;
    await send(url, [register("web", "blue", "10.0.0.1"), register("jobs", "blue", "10.0.0.2")]);
    await send(url, [drain("web", "blue"), drain("jobs", "blue")]);
    expect((await call(url, ...register("jobs", "blue", "10.0.0.1"))).status).toBe(409);
    await send(url, [register("http", "api-0", "10.0.0.3"), register("grpc", "api-0", "10.0.0.3")]);
    await send(url, [drain("http", "api-0"), drain("grpc", "api-0")]);
    await send(url, [register("grpc", "api-0", "10.0.0.4"), register("http", "api-0", "10.0.0.4")]);
    await done(url, "POST /cluster/snapshot?local");
    await upgraded.end("SIGTERM");
    await restart(2, KONSUL);
    await send(url, [drain("web", "blue", false), drain("grpc", "api-0", false)]);
    await expectStatuses({ web: "passing", jobs: "critical", http: "critical", grpc: "passing" });
    await send(url, [drain("http", "api-0", false)]);
    await expectStatuses({ http: "passing" });
    await expectSameState(urls);
  },
  900_000,
);
