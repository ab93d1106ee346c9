import type { Context } from "../../../app/index.ts";
import { json } from "../answer.ts";
import type { Call, Route } from "../route.ts";
import { peerAddress } from "../servers.ts";

export const STATUS_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "status/leader",
    atClient: "cache",
    isAboutServers: true,
    needs: "nothing",
    summary: "The leader's address; empty if there is none",
    answer: ({ context: { replica } }) => {
      // A removed server still remembers a leader, and probes would take that as a sign of health.
      const leader = replica.refusal() === undefined ? replica.leader() : undefined;
      return json(leader === undefined ? "" : peerAddress(leader));
    },
  },
  {
    method: "GET",
    path: "status/peers",
    atClient: "cache",
    isAboutServers: true,
    needs: "nothing",
    summary: "The addresses of all servers",
    answer: ({ context }) => json(addresses(context)),
  },
  {
    method: "GET",
    path: "catalog/datacenters",
    atClient: "cache",
    needs: "The names of all datacenters",
    summary: "The names of all data centres",
    answer: ({ context }: Call) => json([context.datacenter]),
  },
];

function addresses({ replica }: Context): readonly string[] {
  return [...replica.status().core.membership.members.values()].map(peerAddress);
}
