// After a restart, the leader serves nobody until it has replayed its log. No deadline may run until then.
import { afterEach, expect, spyOn, test } from "bun:test";
import { Turn } from "../../src/node/turn.ts";
import { until } from "../until.ts";
import { call, SOON_MISSED, speedUpClocks, startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

const SPEED = 4;
const TTL_S = 20;
const TTL = `${TTL_S}s`;
const RENEWAL_MS = 250;

/** Servers that start from now on apply no entry after this index, until the result is disposed. */
function holdReplayAt(lastIndex: number) {
  const run = Reflect.get(Turn.prototype, "run");
  const held = new Set<Turn>();
  const spy = spyOn(Turn.prototype, "run").mockImplementation(function (this: Turn) {
    if (!held.has(this)) {
      const committedEntries = this.core.committedEntries.bind(this.core);
      this.core.committedEntries = (from, bytesMax) => {
        const entries = committedEntries(from, bytesMax);
        return entries === "loading" ? entries : entries.filter(({ index }) => index <= lastIndex);
      };
    }
    held.add(this);
    run.call(this);
  });
  return {
    [Symbol.dispose]: () => {
      spy.mockRestore();
      lastIndex = Infinity;
      for (const turn of held) turn.schedule();
    },
  };
}

/** Creates one holder of each kind under this name. Returns the requests that renew them. */
async function createHolders({ url }, name: string) {
  const done = async (request: string, body?) => {
    const response = await call(url, request, body);
    expect([request, response.text, response.status]).toEqual([request, response.text, 200]);
    return response.body;
  };
  const onMachine = await done("PUT /v1/session/create", { Node: name, LockDelay: "0s", Behavior: "delete" });
  await done(`PUT /kv/${name}/machine?acquire=${onMachine.ID}`, "held");
  const session = await done("POST /sessions", { ttl: TTL, behavior: "delete" });
  await done(`PUT /kv/${name}/session?acquire=${session.id}`, "held");
  const { ID } = await done("POST /v3/lease/grant", { TTL: TTL_S });
  await done("POST /v3/kv/put", { key: btoa(`${name}/lease`), lease: ID });
  await done(`PUT /kv/${name}/ttl?ttl=${TTL}`, "1");
  const instance = { address: "192.0.2.1", port: 80, ttl: TTL, deregister_after: TTL };
  await done("PUT /register", { ...instance, name, id: `${name}-beating` });
  await done("PUT /register", { ...instance, name, id: `${name}-failed`, ttl: 0 });
  await done(`PUT /health/check/service:${name}:${name}-failed`, { status: "critical", output: "down" });
  return [
    [`PUT /sessions/${session.id}/renew`],
    ["POST /v3/lease/keepalive", { ID }],
    [`PUT /kv/${name}/ttl?ttl=${TTL}`, "1"],
    [`PUT /heartbeat/${name}?id=${name}-beating`],
  ];
}

/** What exists under this name. An instance that was critical meanwhile has another index. */
async function holdingsOf({ url }, name: string) {
  const read = async (path: string) =>
    (await until(`${path} is read`, async () => call(url, `GET ${path}`), { is: ({ status }) => status < 500 })).body;
  const { entries } = await read(`/kv/?prefix=${name}/`);
  const { instances = [] } = await read(`/services/${name}?consistent`);
  return [
    ...entries.map(({ key, create_index }) => `${key} ${create_index}`),
    ...instances.map(
      ({ id, create_index, modify_index }) => `${id} ${id.endsWith("failed") ? create_index : modify_index}`,
    ),
  ];
}

test.each([1, 3])(
  "after a replay by %i servers that outlasts every TTL, only what nobody renews ends",
  async (size) => {
    speedUpClocks(SPEED);
    const settings = { ...SOON_MISSED, data_dir: temporaryFolder(), "etcd.port": 0, "agents.ttl": TTL };
    const { nodes, leader, peers } = await startCluster(settings, size);
    const [, dead] = await Promise.all(
      ["kept", "dead"].map(async (name) => startMachine(peers, { "raft.node_name": name, "machine.leave": "no" })),
    );
    const [renewals] = await Promise.all([createHolders(leader, "kept"), createHolders(leader, "dead")]);
    const before = await holdingsOf(leader, "kept");
    expect([before.length, (await holdingsOf(leader, "dead")).length]).toEqual([6, 6]);
    await Promise.all(nodes.map(async (node) => node.stop()));
    await dead.stop();

    let servers = [];
    const leading = () => servers.find((one) => one.replica().leadingTerm() !== undefined);
    const renew = ([request, body]) => call((leading() ?? servers[0]).url, request, body).catch(() => undefined);
    const pending = new Set();
    const renewing = setInterval(() => {
      for (const renewal of servers.length === 0 ? [] : renewals.filter((one) => !pending.has(one))) {
        pending.add(renewal);
        void renew(renewal).finally(() => pending.delete(renewal));
      }
    }, RENEWAL_MS);
    using cleanUp = new DisposableStack();
    cleanUp.defer(() => clearInterval(renewing));
    {
      using _ = holdReplayAt(Math.max(...nodes.map((node) => node.replica().status().core.lastIndex)));
      servers = await Promise.all(nodes.map(async (node) => node.again()));
      await until("a server leads", leading);
      await Bun.sleep((1500 * TTL_S) / SPEED);
      expect(servers.filter((one) => one.replica().isSettledLeader())).toEqual([]);
    }
    await until("the leader serves", () => leading()?.replica().isSettledLeader());
    // The failed instance recovers only after the leader has had time to deregister it.
    await Bun.sleep(RENEWAL_MS);
    renewals.push(["PUT /heartbeat/kept?id=kept-failed"]);

    await until("all that nobody renews has ended", async () => holdingsOf(servers[0], "dead"), { equals: [] });
    expect(await holdingsOf(servers[0], "kept")).toEqual(before);
  },
);
