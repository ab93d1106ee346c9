import { allDatacenters, type Context } from "../../../app/index.ts";
import { json } from "../reply.ts";
import type { Call, Route } from "../route.ts";
import { peerAddress } from "../servers.ts";

export const STATUS_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "status/leader",
    isServedBeforeRestore: true,
    atClient: "cache",
    isAboutServers: true,
    needs: "nothing",
    summary: "The leader's address; empty if there is none, or the cluster is still forming",
    handle: ({ context: { replica } }) => {
      // A removed server still remembers a leader, and probes would take that as a sign of health.
      // Scripts also wait for a leader before their first write, which a forming cluster rejects.
      const isUsable =
        replica.refusal() === undefined && !replica.status().core.isForming && !replica.mayAwaitRestore();
      const leader = isUsable ? replica.leader() : undefined;
      return json(leader === undefined ? "" : peerAddress(leader));
    },
  },
  {
    method: "GET",
    path: "status/peers",
    isServedBeforeRestore: true,
    atClient: "cache",
    isAboutServers: true,
    needs: "nothing",
    summary: "The addresses of all servers",
    handle: ({ context }) => json(addresses(context)),
  },
  {
    method: "GET",
    path: "catalog/datacenters",
    atClient: "cache",
    needs: "nothing",
    withOtherDatacenter: "served",
    summary: "The names of this datacenter, and then of the linked ones, nearest first",
    handle: async ({ context }: Call) => json(await allDatacenters(context)),
  },
];

function addresses({ replica }: Context): readonly string[] {
  return [...replica.status().core.membership.members.values()].map(peerAddress);
}
