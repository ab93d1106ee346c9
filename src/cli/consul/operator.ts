import type { ConsulClient } from "../index.ts";
import { CommandFailed, UsageError } from "../index.ts";
import { ignored, rejected, string, boolean, type Command } from "./declaration.ts";
import { columns, out } from "./output.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";

export const OPERATOR_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "operator raft list-peers",
    summary: "Lists the Raft peers",
    run: listPeers,
  }),
  apiCommand({
    name: "operator raft remove-peer",
    summary: "Removes a permanently failed server",
    flags: { id: string("the ID of the server"), address: string("its IP:PORT") },
    run: removePeer,
  }),
  apiCommand({
    name: "operator raft transfer-leader",
    summary: "Transfers leadership to another server",
    flags: { id: string("the ID of the new leader") },
    run: async (client, args) => {
      const id = args.one("id") ?? "";
      const query = id === "" ? {} : { id };
      const { Success } = await client.json<{ readonly Success: boolean }>("operator/raft/transfer-leader", {
        method: "POST",
        query,
      });
      if (!Success) throw new CommandFailed("Failed to transfer leadership");
      out("Success");
    },
  }),
  apiCommand({
    name: "operator usage instances",
    summary: "Counts nodes, services and instances",
    flags: {
      billable: ignored(boolean("only instances that a licence counts"), "they are all that is shown"),
      connect: rejected(boolean("only instances of the mesh"), "Konsul has no service mesh"),
      "all-datacenters": ignored(boolean("those of all datacenters"), "each datacenter counts its own"),
    },
    run: usage,
  }),
];

interface Server {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
  readonly ProtocolVersion: string;
  readonly LastIndex: number;
}

async function listPeers(client: ConsulClient): Promise<void> {
  const { Servers } = await client.json<{ readonly Servers: readonly Server[] }>("operator/raft/configuration");
  const leaderAt = Servers.find(({ Leader }) => Leader)?.LastIndex ?? 0;
  const behind = ({ Leader, LastIndex }: Server): string => {
    const count = Math.max(0, leaderAt - LastIndex);
    return Leader ? "-" : `${count} commit${count === 1 ? "" : "s"}`;
  };
  const head = ["Node", "ID", "Address", "State", "Voter", "RaftProtocol", "Commit Index", "Trails Leader By"];
  const rows = Servers.map((one) => [
    one.Node,
    one.ID,
    one.Address,
    one.Leader ? "leader" : "follower",
    one.Voter,
    one.ProtocolVersion,
    one.LastIndex,
    behind(one),
  ]);
  out(columns(head, rows));
}

async function removePeer(client: ConsulClient, args: Args): Promise<void> {
  const [id, address] = [args.one("id") ?? "", args.one("address") ?? ""];
  if ((id === "") === (address === ""))
    throw new UsageError("One of -id and -address is needed for the peer to remove");
  const [name, value] = id === "" ? ["address", address] : ["id", id];
  await client.done("operator/raft/peer", { method: "DELETE", query: { [name]: value } });
  out(`Removed peer with ${name} ${JSON.stringify(value)}`);
}

interface Usage {
  readonly Nodes: number;
  readonly Services: number;
  readonly BillableServiceInstances: number;
}

async function usage(client: ConsulClient): Promise<void> {
  const { Usage: all } = await client.json<{ readonly Usage: Readonly<Record<string, Usage>> }>("operator/usage");
  for (const [datacenter, { Nodes, Services, BillableServiceInstances: instances }] of Object.entries(all)) {
    out(`Billable Service Instances Total: ${instances}\n${datacenter} Billable Service Instances: ${instances}`);
    out(`\nBillable Services\n${columns(["Services", "Service instances"], [[Services, instances]])}`);
    out(`\nNodes\n${columns(["Datacenter", "Count"], [[datacenter, Nodes]])}`);
  }
}
