import { agentCommand, type Command, type Flag, type Positional } from "../command.ts";

const NAME: Positional = { name: "NAME", help: "the other cluster's setting datacenter" };

const OWN_ROUTE: readonly Flag[] = [
  {
    name: "address",
    value: "HOST:PORT",
    isRepeatable: true,
    help: "where the other side reaches this cluster's API, such as a load balancer (default: the servers' current addresses)",
  },
  {
    name: "ca",
    value: "FILE|system",
    help: "the CAs by which the other side verifies this cluster (default: the current CA of the API's certificate)",
  },
];

/** Links to other datacenters. */
export const DATACENTER_COMMANDS: readonly Command[] = [
  agentCommand("datacenter invite", "Print an invitation, with which another datacenter links to this one", {
    positionals: [NAME],
    flags: OWN_ROUTE,
    note: "It works once, within a day. Keep it secret: whoever redeems it becomes that datacenter.",
    load: async () => (await import("../datacenters.ts")).invite,
  }),
  agentCommand("datacenter link", "Redeem an invitation, so that both datacenters can read each other's catalog", {
    positionals: [{ name: "FILE", help: "the invitation; - is standard input" }],
    flags: OWN_ROUTE,
    load: async () => (await import("../datacenters.ts")).link,
  }),
  agentCommand("datacenter list", "List the linked and invited datacenters, and the state of each link", {
    load: async () => (await import("../datacenters.ts")).list,
  }),
  agentCommand("datacenter unlink", "End a link in both directions, or withdraw an invitation", {
    positionals: [NAME],
    note: "It also works while the other side is down.",
    load: async () => (await import("../datacenters.ts")).unlink,
  }),
];
