import { COMMIT, CONSUL_VERSION, listText, type Rows } from "../../base/index.ts";
import { registryScope, SERF_HEALTH, type NodeRow } from "../../fsm/index.ts";
import { serverNodeNames } from "../../replica/index.ts";
import { filterOf } from "./filter/filter.ts";
import { map, number, object, string } from "./filter/shape.ts";
import { localList, type Allows } from "./lists.ts";
import { withSnapshot } from "./registry/read-registry.ts";
import type { Reply } from "./reply.ts";
import type { Call } from "./route.ts";
import { joinPort, peerAddress, type Server } from "./servers.ts";

/** A server or a client agent. */
interface Member {
  readonly name: string;
  readonly server?: Server;
  readonly isAlive: boolean;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Serves the list of all members. */
export async function members(call: Call): Promise<Reply> {
  const passesFilter = filterOf(call, MEMBER);
  const show = (allows: Allows, { name, fields }: Member): object | undefined => {
    if (!allows({ resource: "node", level: "read", name })) return undefined;
    const shown = call.query.has("wan") ? { ...fields, Name: `${name}.${call.context.datacenter}` } : fields;
    return passesFilter(shown) ? shown : undefined;
  };
  return localList(call, {
    scope: registryScope.everything,
    // Raft membership changes without a write to the registry.
    isOfNow: true,
    text: (allows) =>
      withSnapshot(call, (snapshot) => {
        const rows = function* (): Rows<object> {
          for (const server of servers(call)) yield show(allows, server);
          for (const node of snapshot.nodes())
            yield node.kind === "machine" ? show(allows, memberOf(call, node)) : undefined;
        };
        return listText(rows());
      }),
  });
}

/** Finds a member by name, or a server by ID. */
export function memberNamed(call: Call, wanted: string): Member | undefined {
  const found = servers(call).find(({ name, server }) => name === wanted || server?.id === wanted);
  if (found !== undefined) return found;
  const node = call.context.replica.fsm.registry.node(wanted);
  return node?.kind === "machine" && node.name === wanted ? memberOf(call, node) : undefined;
}

function servers(call: Call): readonly Member[] {
  const { core } = call.context.replica.status();
  const names = serverNodeNames(core.membership.members);
  return [...core.membership.members].map(([key, server]) => {
    const name = names.get(key) ?? server.id;
    return memberOf(
      call,
      call.context.replica.fsm.registry.node(name) ?? { name, id: "", address: hostOf(server) },
      server,
    );
  });
}

/** Consul's member status codes. */
const STATUS = { alive: 1, failed: 4 } as const;

const MEMBER = object({ Name: string, Addr: string, Port: number, Status: number, Tags: map(string) });

const VERSIONS = { ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2, DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 };
/** Consul's gossip port. */
const GOSSIP_PORT = 8301;

function memberOf({ context }: Call, node: Pick<NodeRow, "name" | "id" | "address">, server?: Server): Member {
  const { name, id, address } = node;
  const isAlive = context.replica.fsm.registry.checkOn(name, SERF_HEALTH)?.status !== "critical";
  const ofServers = { port: "8300", acls: context.access.isEnabled ? "1" : "0", raft_vsn: "3" };
  const tags = {
    role: server === undefined ? "node" : "consul",
    dc: context.datacenter,
    id,
    build: `${CONSUL_VERSION}:${COMMIT}`,
    segment: "",
    vsn: "2",
    ...(server === undefined ? {} : ofServers),
  };
  const fields = {
    Name: name,
    Addr: address,
    Port: server === undefined ? GOSSIP_PORT : joinPort(server.address),
    Tags: tags,
    Status: isAlive ? STATUS.alive : STATUS.failed,
    ...VERSIONS,
  };
  return { name, isAlive, fields, ...(server === undefined ? {} : { server }) };
}

function hostOf(server: Server): string {
  const [, found = ""] = /^\[?([^\]]*?)\]?:\d+$/.exec(peerAddress(server)) ?? [];
  return found;
}
