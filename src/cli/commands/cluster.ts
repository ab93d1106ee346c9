import { agentCommand, type Command, type Positional } from "../command.ts";

const NODE: Positional = { name: "ID", help: "ID or name of the server" };

export const CLUSTER_COMMANDS: readonly Command[] = [
  agentCommand("cluster autopilot get", "Show the autopilot configuration", {
    load: async () => (await import("../cluster/autopilot.ts")).get,
  }),
  agentCommand("cluster autopilot set", "Change the autopilot configuration of the cluster", {
    positionals: [{ name: "NAME=VALUE", help: "such as min_quorum=3 or dead_server_after=1h", isRepeatable: true }],
    load: async () => (await import("../cluster/autopilot.ts")).set,
  }),
  agentCommand("cluster autopilot state", "Show the health of each server according to autopilot", {
    load: async () => (await import("../cluster/autopilot.ts")).state,
  }),
  agentCommand("health", "Show the agent's health; exit with 0 if it is healthy or degraded", {
    flags: [
      { name: "live", help: "liveness probe: exit with 0 if the agent is running" },
      { name: "ready", help: "readiness probe: exit with 0 if the agent has a leader and has caught up" },
    ],
    meansOwnAgent: () => true,
    load: async () => (await import("../cluster/health.ts")).health,
  }),
  agentCommand("cluster status", "Show the cluster's health, leader, servers and current problems", {
    flags: [
      { name: "watch", help: "refresh until interrupted; with --json, print one line per refresh" },
      { name: "interval", value: "DURATION", help: "with --watch: refresh interval (default: 2s)" },
    ],
    load: async () => (await import("../cluster/cluster.ts")).status,
  }),
  agentCommand("cluster wait", "Wait until the cluster is healthy, or until all given conditions hold", {
    flags: [
      { name: "ready", help: "the agent has a leader and has caught up; needs no token" },
      { name: "voters", value: "N", help: "there are exactly N voters, all of them healthy" },
      { name: "failure-tolerance", value: "N", help: "at least N servers can fail" },
      { name: "leader", value: "ID", help: "the server with this ID or name is the leader" },
      { name: "machines", value: "N", help: "at least N client agents are connected" },
      { name: "machine", value: "NAME", help: "this client agent is connected", isRepeatable: true },
      { name: "service", value: "NAME", help: "this service has a passing instance", isRepeatable: true },
      {
        name: "id",
        value: "ID",
        help: "with --service: this instance passes; at a client agent, its own one with this ID",
      },
      { name: "instances", value: "N", help: "with --service: at least N passing instances (default: 1)" },
      { name: "backup", help: "continuous backup has stored all earlier writes, and a snapshot after any erasure" },
      { name: "timeout", value: "DURATION", help: "maximum time to wait; 0s checks once (default: 2m)" },
    ],
    note: "Every condition includes --ready, so the agent need not be running yet. When the conditions hold, it waits until the DNS and the stale reads of the agent show that state; with several addresses, those of each agent that is ready. Exits with 0 when the conditions hold, and with 1 at the timeout or as soon as the token is denied.",
    load: async () => (await import("../cluster/wait.ts")).wait,
  }),
  agentCommand("cluster can-stop", "Check whether a server can stop without a loss of the quorum", {
    positionals: [{ name: "SERVER", help: "its ID, its name, or the host of its address" }],
    note: "A server can stop if the failure tolerance is at least 1, or if it is not a healthy voter. Exits with 0 if it can, with 1 if it cannot, and with 3 if no agent reports the leader's view.",
    load: async () => (await import("../cluster/can-stop.ts")).canStop,
  }),
  agentCommand("top", "Show what each application uses: requests, bytes, state and watches", {
    positionals: [{ name: "PREFIX", help: "with --keys: only the keys that start with it", isOptional: true }],
    flags: [
      { name: "keys", help: "show the largest prefixes of the keys that the token may read, once" },
      {
        name: "sort",
        value: "COLUMN",
        help: "requests, sent, written, added, watches or rejected (default: the overall load)",
      },
      { name: "once", help: "print once, also on a terminal" },
    ],
    note: "On a terminal it refreshes until Ctrl-C. Rates are those of the last 15 to 20 seconds; ADDED and REJECTED cover the last day. Without ACLs, requests are counted by host. It needs cluster:read, and acl:admin for the subjects of logins and for accessor IDs.",
    load: async () => (await import("../cluster/top.ts")).top,
  }),
  agentCommand("cluster leader", "Show the leader", {
    load: async () => (await import("../cluster/cluster.ts")).leader,
  }),
  agentCommand("cluster peers", "List the servers", {
    flags: [{ name: "addresses", help: "print only their peer addresses, which needs no token" }],
    load: async () => (await import("../cluster/cluster.ts")).peers,
  }),
  agentCommand("cluster config", "Show this node's Raft configuration: voters, learners and cluster version", {
    load: async () => (await import("../cluster/cluster.ts")).config,
  }),
  agentCommand("cluster snapshot", "Make the leader take a Raft snapshot now; for a backup, use snapshot save", {
    flags: [{ name: "local", help: "take the snapshot on the server that you call, even if it is a follower" }],
    changesAgent: (args) => args.has("local"),
    load: async () => (await import("../cluster/cluster.ts")).snapshot,
  }),
  agentCommand(
    "cluster health",
    "List servers that are unreachable or full; exit with 1 without a leader, at an unhealthy voter or different data, or if a degraded cluster has a server down",
    {
      load: async () => (await import("../cluster/cluster.ts")).clusterHealth,
    },
  ),
  agentCommand(
    "cluster upgrade finalize",
    "Raise the cluster version to the highest that all members support; you cannot downgrade afterwards",
    {
      load: async () => (await import("../cluster/upgrade.ts")).finalize,
    },
  ),
  agentCommand("cluster upgrade", "Show the cluster version and the release of each member", {
    load: async () => (await import("../cluster/upgrade.ts")).upgradeStatus,
  }),
  agentCommand("cluster join", "Add a waiting server to the cluster", {
    flags: [
      { name: "address", value: "HOST:PORT", help: "peer address at which the leader reaches the server (required)" },
      { name: "id", value: "ID", help: "fail unless the server at that address has this ID" },
    ],
    load: async () => (await import("../cluster/membership.ts")).join,
  }),
  agentCommand("leave", "Gracefully leave the cluster and shut down", {
    note: "With several addresses, it takes the one that is of this host, and fails if there is not exactly one. On a host with an agent, only --http-addr selects another host's.",
    changesAgent: () => true,
    load: async () => (await import("../cluster/membership.ts")).leaveSelf,
  }),
  agentCommand("cluster leave", "Remove a server from the cluster", {
    positionals: [{ ...NODE, isOptional: true }],
    flags: [{ name: "node", value: "ID", help: "the same as ID" }],
    load: async () => (await import("../cluster/membership.ts")).leave,
  }),
  agentCommand("cluster transfer", "Transfer leadership to another server", {
    flags: [{ name: "to", value: "ID", help: "ID or name of the next leader (default: the best candidate)" }],
    load: async () => (await import("../cluster/membership.ts")).transfer,
  }),
  agentCommand("cluster promote", "Promote a learner to a voter", {
    positionals: [NODE],
    load: async () => (await import("../cluster/membership.ts")).promote,
  }),
  agentCommand("cluster demote", "Demote a voter to a learner, until you promote it again", {
    positionals: [NODE],
    load: async () => (await import("../cluster/membership.ts")).demote,
  }),
  agentCommand("cluster accept-size", "Accept the present number of voters, so that lost ones are no longer missed", {
    load: async () => (await import("../cluster/membership.ts")).acceptSize,
  }),
];
