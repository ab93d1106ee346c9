// The agents of one run: three servers and a client agent in `west`, and one server in the linked `east`.
import { join } from "node:path";
import { MemoryGuard } from "../../../src/agent/server/memory-guard.ts";
import { createSystemClock } from "../../../src/agent/system-clock.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, openAgent, temporaryFolder, untilCaughtUp, untilReady, useClock } from "../agent.ts";
import { link, untilLink } from "../linked.ts";

export const DNS_STALE_MS = 3_600_000;
/** The status may reuse a scan of this little data for less. */
const SCAN_REUSE_MS_MAX = 250;

export type World = Awaited<ReturnType<typeof startWorld>>;

/** What the servers do under memory pressure. */
const reliefs = new Set<() => void>();
MemoryGuard.prototype.onPressure = (drop) => {
  reliefs.add(drop);
  return () => void reliefs.delete(drop);
};

export async function startWorld() {
  const peers = freePorts(3).map((port) => `127.0.0.1:${port}`);
  const servers = [];
  for (const at of peers.keys()) servers.push(await open(serverSettings(peers, at)));
  for (const server of servers) await untilReady(server);
  const token = (await servers[0].call("POST /acl/bootstrap")).body.secret;
  for (const server of servers) await server.untilSettled(3);
  const joining = { "raft.join_addresses": peers, "raft.join_tokens": ["secret"], "raft.node_name": "m1" };
  const client = await open({ ...joining, client: true, "dns.max_stale": `${DNS_STALE_MS}ms` });
  const east = await open({ datacenter: "east", "acl.enabled": true });
  await untilReady(east);
  east.token = (await east.call("POST /acl/bootstrap")).body.secret;
  await link(east, { url: servers[0].url, token });
  for (const { url } of servers) await untilLink({ url, token }, "east", "up");
  await until("the client agent is in the catalog", () => servers[0].replica().fsm.registry.node("m1"));
  const world = {
    servers,
    client,
    east,
    /** Each has all permissions at first. The second and third get narrow ones in `changes.ts`. */
    tokens: [token, crypto.randomUUID(), crypto.randomUUID()],
    /** The indexes of some steps, oldest first, and a session. Requests name them. */
    indexes: [],
    session: "",
    /** An index just after the last restore. */
    restoredAt: 0,
    /** The server that gives the plain answers. It gets no other reads, so that these do not refresh a warm cache. */
    plain: () => servers[2],
    stateIndex: () => Math.max(...servers.map((server) => server.replica().fsm.stateIndex)),
    /** A request with the management token, which must succeed. */
    ask: async (request, body?, agent = servers[0]) => {
      const headers = { authorization: `Bearer ${agent.token ?? token}` };
      const response = await call(request.includes(" /v3/") ? agent.etcd : agent.url, request, body, headers);
      if (response.status !== 200) throw new Error(`${request}: ${response.status} ${response.text}`);
      return response.body;
    },
    settle: async () => {
      await untilCaughtUp(...servers, client);
      for (const { clock } of [...servers, client]) clock.skip(SCAN_REUSE_MS_MAX);
    },
    relieveMemory: () => reliefs.forEach((drop) => drop()),
    /** Starts an agent again, in the same object. */
    restart: async (agent) => {
      await agent.stop({ withinMs: 10_000 });
      Object.assign(agent, await open(agent.settings, agent.clock));
    },
  };
  await world.settle();
  return world;
}

function serverSettings(peers: readonly string[], at: number) {
  return {
    datacenter: "west",
    "acl.enabled": true,
    "raft.node_id": `s${at + 1}`,
    "raft.node_name": `s${at + 1}`,
    "raft.bind_addr": peers[at],
    "raft.join_tokens": ["secret"],
    // A busy machine must cause no election.
    "raft.heartbeat_timeout": "20s",
    "raft.election_timeout": "20s",
    "raft.leader_lease_timeout": "20s",
    ...(at === 0 ? { "raft.bootstrap": true } : { "raft.join_addresses": peers.slice(0, 1) }),
  };
}

async function open(given, clock = skippingClock()) {
  const [port, dns, etcd] = freePorts(3);
  const zone = { "dns.prefer_meta": "zone", node_meta: ["zone=a"] };
  const settings = { port, "dns.port": dns, "etcd.port": etcd, data_dir: join(temporaryFolder(), "data"), ...zone };
  Object.assign(settings, given);
  useClock(clock);
  return { ...(await openAgent(settings)), settings, clock, dns: settings["dns.port"] };
}

/** The real time, which `skip` sets forward. */
function skippingClock() {
  const real = createSystemClock();
  const timers = new Set();
  let skippedMs = 0;
  const arm = (timer) => {
    timer.armed?.cancel();
    timer.armed = real.at(timer.at - skippedMs, () => timers.delete(timer) && timer.task());
  };
  return {
    defer: (task) => real.defer(task),
    now: () => real.now() + skippedMs,
    wall: () => real.wall() + skippedMs,
    at: (at, task) => {
      const timer = { at, task };
      timers.add(timer);
      arm(timer);
      return { cancel: () => void (timers.delete(timer) && timer.armed.cancel()) };
    },
    skip: (ms: number) => {
      skippedMs += ms;
      timers.forEach(arm);
    },
  };
}
