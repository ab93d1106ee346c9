import { arch, cpus, freemem, hostname, platform, totalmem, uptime } from "node:os";
import {
  admitMember,
  isServer,
  leaveCluster,
  localNode,
  removeMember,
  scrape,
  uncancellable,
} from "../../../app/index.ts";
import { COMMIT, CONSUL_VERSION, utf8 } from "../../../base/index.ts";
import { drainLargeNode, revokeLoginsOf } from "../../../replica/index.ts";
import { atLeader, operatorAction } from "../at-leader.ts";
import { readFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import { memberNamed, members, nodeNamed } from "../members.ts";
import { FILTER } from "../parameters.ts";
import { EMPTY, json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { joinAddress, joinPort, peerAddress } from "../servers.ts";
import { write } from "../writes.ts";

export const AGENT_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "agent/self",
    // Clients that send `dc` with every request call it first.
    withOtherDatacenter: "served",
    atClient: "process",
    isAboutServers: true,
    needs: "checked-by-handler",
    summary: "This agent's name, datacenter and version",
    handle: self,
  },
  {
    method: "GET",
    path: "agent/members",
    atClient: "process",
    isAboutServers: true,
    needs: "checked-by-handler",
    summary: "All servers and client agents",
    query: { ...FILTER, wan: "appends the datacenter to each name" },
    handle: members,
  },
  {
    method: "PUT",
    path: "agent/join/{address}",
    atClient: "process-until-joined",
    isAboutServers: true,
    needs: ["agent", "write"],
    summary: "Joins the server at this address and this agent into one cluster",
    handle: join,
  },
  {
    method: "PUT",
    path: "agent/force-leave/{node}",
    needs: ["operator", "write"],
    summary: "Removes a failed server or client agent from the cluster",
    handle: async (call) => atLeader(call, async () => forceLeave(call)),
  },
  {
    method: "PUT",
    path: "agent/leave",
    atClient: "process",
    isAboutServers: true,
    needs: ["agent", "write"],
    summary: "Gracefully leaves the cluster and shuts down",
    handle: leave,
  },
  {
    method: "PUT",
    path: "agent/reload",
    atClient: "process",
    isAboutServers: true,
    needs: ["agent", "write"],
    summary: "Reloads the configuration",
    handle: async ({ context }) => {
      const problem = await context.reload();
      if (problem !== undefined) throw serverError(`Error reloading: ${problem}`);
      return EMPTY;
    },
  },
  {
    method: "GET",
    path: "agent/metrics",
    atClient: "process",
    isAboutServers: true,
    needs: ["agent", "read"],
    summary: "Basic metrics of this agent",
    query: { format: "prometheus: all metrics, as text" },
    handle: metrics,
  },
  {
    method: "GET",
    path: "agent/host",
    atClient: "process",
    isAboutServers: true,
    needs: ["operator", "read"],
    summary: "Information about this agent's host",
    handle: host,
  },
  {
    method: "GET",
    path: "agent/version",
    atClient: "process",
    isAboutServers: true,
    needs: ["agent", "read"],
    summary: "The Consul version whose API is implemented",
    handle: () => json({ SHA: COMMIT, BuildDate: "0001-01-01T00:00:00Z", HumanVersion: CONSUL_VERSION, FIPS: "" }),
  },
  {
    method: "PUT",
    path: "agent/token/{kind}",
    atClient: "process",
    needs: ["agent", "write"],
    summary:
      "Sets an agent token. The agent and replication tokens are accepted but not needed; other kinds are rejected",
    body: { json: "Token" },
    handle: setToken,
  },
];

const USE_ANONYMOUS =
  "DNS and requests without a token have the permissions of the anonymous token: attach the policies to that token";
const NO_RECOVERY = "There is no recovery token: use one with a policy for agents";
const USE_CONFIG = "Set the token for services from files in the agent's configuration";

/** Why a token would have no effect, by its current and legacy name. Empty: it is accepted, as the agent needs none. */
const TOKENS: ReadonlyMap<string, string> = new Map([
  ["agent", ""],
  ["acl_agent_token", ""],
  ["replication", ""],
  ["acl_replication_token", ""],
  ["default", USE_ANONYMOUS],
  ["acl_token", USE_ANONYMOUS],
  ["dns", USE_ANONYMOUS],
  ["agent_recovery", NO_RECOVERY],
  ["agent_master", NO_RECOVERY],
  ["acl_agent_master_token", NO_RECOVERY],
  ["config_file_service_registration", USE_CONFIG],
]);

async function setToken({ name, context, request }: Call): Promise<Reply> {
  if (!context.access.isEnabled) throw new ConsulError(401, "ACL support disabled");
  const why = TOKENS.get(name);
  if (why === undefined) throw new ConsulError(404, `Token ${JSON.stringify(name)} is unknown`);
  const fields = await readFields(request, true);
  fields.allowOnly("Token");
  if (fields.text("Token") !== "" && why !== "") throw badRequest(why);
  return EMPTY;
}

async function join(call: Call): Promise<Reply> {
  const { context, name } = call;
  if (call.query.has("wan"))
    throw serverError("?wan is not supported: Konsul has no WAN pool. Link the clusters with konsul datacenter invite");
  if (isServer(context))
    return atLeader({ ...call, context }, async () => {
      await admitMember(context, call, { address: joinAddress(name, ownAddress(call)) });
      return EMPTY;
    });
  const address = joinAddress(name, context.clientAgent?.serverAddress() ?? "");
  const problem = await context.clientAgent?.join(address);
  if (problem !== undefined) throw serverError(`Failed to join ${address}: ${problem}`);
  return EMPTY;
}

function ownAddress({ context }: Call): string {
  const { core, self: own } = context.replica.status();
  return core.membership.members.get(own)?.address ?? "";
}

/** The initial network coordinate of a node. Monitors that ping nodes compute with it. */
const UNMEASURED = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 0.00001 };

function self(call: Call): Reply {
  const { datacenter } = call.context;
  const nodeName = localNode(call.context, call);
  call.access.authorize({ resource: "agent", level: "read", name: nodeName });
  const member = memberNamed(call, nodeName)?.fields;
  const node = nodeNamed(call, nodeName);
  return json({
    Config: {
      Datacenter: datacenter,
      PrimaryDatacenter: datacenter,
      NodeName: nodeName,
      NodeID: node?.id ?? "",
      Server: isServer(call.context),
      Revision: COMMIT,
      Version: CONSUL_VERSION,
      BuildDate: "0001-01-01T00:00:00Z",
      // Patroni falls back to this when its own TTL is rejected.
      SessionTTLMin: 10_000_000_000,
    },
    DebugConfig: {
      SerfAdvertiseAddrLAN: `tcp://${node?.address ?? ""}:${joinPort(ownAddress(call))}`,
      ConnectEnabled: false,
      GRPCPort: -1,
      GRPCTLSPort: -1,
      DNSPort: call.context.dnsPort,
      DNSAddrs: (call.context.dnsPort === 0 ? [] : call.context.dnsHosts).map(
        (one) => `udp://${one.includes(":") ? `[${one}]` : one}:${call.context.dnsPort}`,
      ),
    },
    Coord: UNMEASURED,
    Member: member ?? null,
    Stats: stats(call),
    Meta: node === undefined ? null : Object.fromEntries(node.meta),
    xDS: null,
  });
}

/** What `consul info` prints. All values are strings. */
function stats({ context }: Call): Readonly<Record<string, Readonly<Record<string, string>>>> {
  const { core } = context.replica.status();
  const leader = context.replica.leader();
  const isLeading = context.replica.leadingTerm() !== undefined;
  return {
    agent: { version: CONSUL_VERSION },
    consul: {
      server: String(isServer(context)),
      leader: String(isLeading),
      leader_addr: leader === undefined ? "" : peerAddress(leader),
    },
    raft: {
      state: isLeading ? "Leader" : "Follower",
      term: String(core.term),
      commit_index: String(core.commit),
      applied_index: String(core.applied),
      last_log_index: String(core.lastIndex),
      num_peers: String(core.membership.voters.length - 1),
    },
  };
}

async function leave(call: Call): Promise<Reply> {
  const { core, self: own } = call.context.replica.status();
  const isAlone = core.membership.voters.length === 1 && core.membership.voters[0] === own;
  // The last server cannot leave. Scripts use this route to stop it, and restart it with its data.
  if (isAlone) call.context.stopNode();
  else await operatorAction(leaveCluster(call.context, call));
  return EMPTY;
}

async function forceLeave(call: ServerCall): Promise<Reply> {
  if (call.query.has("wan")) throw serverError("?wan is not supported: Konsul has no WAN pool");
  const found = memberNamed(call, call.name);
  if (found === undefined) throw serverError(`agent: No node found with name '${call.name}'`);
  // It may have failed a moment ago. As in Consul, it is "leaving" until that is known.
  if (found.isAlive && found.server === undefined) call.context.machines.forceLeave(found.name);
  // In Consul, a live server rejoins at once. Here it would lose its membership.
  if (found.isAlive) return EMPTY;
  if (found.server !== undefined) await removeMember(call.context, call, found.server.id);
  else {
    const { fsm } = call.context.replica;
    const node = { name: found.name, id: fsm.registry.node(found.name)?.id ?? "" };
    await drainLargeNode(fsm, found.name, async (command) => write(call, command));
    await write(call, { kind: "registry-deregister", node: found.name });
    await revokeLoginsOf(fsm, node, async (command) => write(uncancellable(call), command));
  }
  return EMPTY;
}

function gauge(name: string, Value: number): object {
  return { Name: `consul.${hostname()}.${name}`, Value, Labels: {} };
}

async function metrics(call: Call): Promise<Reply> {
  const format = call.query.text("format");
  const accepted = call.request.headers.get("accept") ?? "";
  if (format === "prometheus" || accepted.includes("openmetrics") || accepted.includes("version=0.0.4")) {
    const bytes = utf8(await scrape(call.context, call.caller));
    return { body: { bytes, type: "text/plain; version=0.0.4; charset=utf-8" } };
  }
  if (format !== undefined) throw badRequest(`Unknown format ${JSON.stringify(format)}`);
  const { heapUsed, rss } = process.memoryUsage();
  const { core } = call.context.replica.status();
  return json({
    Timestamp: `${new Date(call.context.clock.wall()).toISOString().slice(0, 19).replace("T", " ")} +0000 UTC`,
    Gauges: [
      gauge("runtime.alloc_bytes", heapUsed),
      gauge("runtime.sys_bytes", rss),
      gauge("raft.commitIndex", core.commit),
      gauge("server.isLeader", call.context.replica.leadingTerm() === undefined ? 0 : 1),
    ],
    Points: [],
    Counters: [],
    Samples: [],
  });
}

function host(call: Call): Reply {
  const total = totalmem();
  return json({
    Memory: { total, available: freemem(), used: total - freemem() },
    CPU: cpus().map(({ model, speed }, cpu) => ({ cpu, modelName: model, mhz: speed })),
    Host: { hostname: hostname(), uptime: Math.floor(uptime()), os: platform(), kernelArch: arch() },
    Disk: null,
    CollectionTime: call.context.clock.wall() * 1_000_000,
    Errors: null,
  });
}
