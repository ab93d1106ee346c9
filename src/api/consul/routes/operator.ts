import { removeMember, serverNamed, transferLeadership } from "../../../app/index.ts";
import { objectText, type Rows } from "../../../base/index.ts";
import { registryScope, SERVERS, type RegistryMoment } from "../../../fsm/index.ts";
import { atLeader } from "../at-leader.ts";
import { badRequest, serverError } from "../consul-error.ts";
import { readList } from "../lists.ts";
import { READ } from "../parameters.ts";
import { withSnapshot } from "../registry/read-registry.ts";
import { EMPTY, json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { peerAddress, type Server } from "../servers.ts";

export const OPERATOR_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "operator/raft/configuration",
    isAboutServers: true,
    isStatus: true,
    needs: ["operator", "read"],
    summary: "The Raft configuration",
    query: { stale: "served by the receiving server, which may know only its own last index" },
    handle: (call) => {
      // Only the leader knows each follower's progress. Without a leader, operators still need to see the servers.
      const isOwn = call.query.has("stale") || call.context.replica.status().core.leader === undefined;
      return isOwn ? raftConfiguration(call) : atLeader(call, async () => raftConfiguration(call));
    },
  },
  {
    method: "GET",
    path: "operator/usage",
    skipsDetour: false,
    isAboutServers: true,
    needs: ["operator", "read"],
    summary: "Counts of nodes, services and instances",
    query: READ,
    handle: usage,
  },
  {
    method: "DELETE",
    path: "operator/raft/peer",
    isAboutServers: true,
    needs: ["operator", "write"],
    summary: "Removes a server by ID or address",
    query: { id: "the server's ID", address: "the server's IP:port, instead of its ID" },
    handle: async (call) => atLeader(call, async () => removePeer(call)),
  },
  {
    method: "POST",
    path: "operator/raft/transfer-leader",
    isAboutServers: true,
    needs: ["operator", "write"],
    summary: "Transfers leadership to another server",
    query: { id: "the ID of the new leader; any voter by default" },
    handle: async (call) => atLeader(call, async () => transferLeader(call)),
  },
];

function raftConfiguration({ context }: Call): Reply {
  const { core, self } = context.replica.status();
  const servers = [...core.membership.members].map(([key, member]) => ({
    ID: member.id,
    Node: member.name,
    Address: peerAddress(member),
    Leader: key === core.leader,
    ProtocolVersion: "3",
    Voter: core.membership.voters.includes(key),
    LastIndex: key === self ? core.lastIndex : (core.peers.find((peer) => peer.key === key)?.match ?? 0),
  }));
  return json({ Servers: servers, Index: core.membershipIndex });
}

async function usage(call: Call): Promise<Reply> {
  return readList(call, {
    scope: registryScope.services,
    text: () => withSnapshot(call, (snapshot) => objectText(usageSteps(call, snapshot))),
  });
}

function* usageSteps({ context }: Call, snapshot: RegistryMoment): Rows<readonly [string, unknown]> {
  const [nodes, services] = [new Set<string>(), new Set<string>()];
  for (const { name } of snapshot.nodes()) {
    nodes.add(name);
    yield undefined;
  }
  let [instances, servers] = [0, 0];
  for (const { instance } of snapshot.instances()) {
    services.add(instance.service);
    instances += 1;
    if (instance.service === SERVERS) servers += 1;
    yield undefined;
  }
  const counted = {
    Nodes: nodes.size,
    Services: services.size,
    ServiceInstances: instances,
    ConnectServiceInstances: {},
    BillableServiceInstances: instances - servers,
  };
  yield ["Usage", { [context.datacenter]: counted }];
}

async function removePeer(call: ServerCall): Promise<Reply> {
  const { query } = call;
  const [id, address] = [query.text("id"), query.text("address")];
  if ((id === undefined) === (address === undefined)) {
    throw badRequest("Must specify either ?id with the server's ID or ?address with IP:port of peer to remove");
  }
  const server = id === undefined ? serverAt(call, address) : serverWith(call, id);
  if (server === undefined) throw serverError(`${id ?? address} was not found in the Raft configuration`);
  await removeMember(call.context, call, server.id);
  return EMPTY;
}

async function transferLeader(call: ServerCall): Promise<Reply> {
  const id = call.query.text("id");
  if (id !== undefined && serverWith(call, id) === undefined) {
    throw serverError(`${id} was not found in the Raft configuration`);
  }
  await transferLeadership(call.context, call, id);
  return json({ Success: true });
}

function serverWith({ context }: Call, idOrName: string): Server | undefined {
  return serverNamed(context.replica.status().core.membership, idOrName)?.[1];
}

function serverAt({ context }: Call, address: string | undefined): Server | undefined {
  return [...context.replica.status().core.membership.members.values()].find((one) => peerAddress(one) === address);
}
