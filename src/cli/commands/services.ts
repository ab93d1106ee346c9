import { agentCommand, CONSISTENT_FLAG, type Command, type Flag, type Positional } from "../command.ts";

const SERVICE: Positional = { name: "NAME", help: "name of the service" };
const INSTANCE: Flag = {
  name: "id",
  value: "ID",
  help: "ID of the instance (default: the service name); ID@NODE names that of another client agent",
};
const SERVICE_FILTERS: readonly Flag[] = [
  { name: "tag", value: "TAG", help: "only instances with this tag" },
  { name: "meta", value: "NAME:VALUE", help: "only instances with this metadata" },
];

const MAINTENANCE_FLAGS: readonly Flag[] = [
  { name: "enable", help: "start the maintenance" },
  { name: "disable", help: "end the maintenance" },
  { name: "reason", value: "TEXT", help: "with --enable: a note for operators" },
  { name: "dry-run", help: "with --enable: show which services would have no healthy instance, and change nothing" },
  { name: "yes", help: "on a terminal, do not ask before leaving a service without a healthy instance" },
];

export const SERVICE_COMMANDS: readonly Command[] = [
  agentCommand("service list", "List services", {
    flags: [...SERVICE_FILTERS, CONSISTENT_FLAG],
    load: async () => (await import("../services.ts")).list,
  }),
  agentCommand("service get", "List the instances of a service", {
    positionals: [SERVICE],
    flags: [{ name: "passing", help: "only passing instances" }, ...SERVICE_FILTERS, CONSISTENT_FLAG],
    load: async () => (await import("../services.ts")).get,
  }),
  agentCommand("service register", "Register or update a service instance", {
    positionals: [SERVICE],
    flags: [
      { name: "address", value: "HOST", help: "address of the instance (default: the agent's advertised address)" },
      { name: "port", value: "PORT", help: "port of the instance; 0 if it has none (required)" },
      { name: "id", value: "ID", help: "ID of the instance (default: the service name)" },
      { name: "tag", value: "TAG", help: "a tag", isRepeatable: true },
      { name: "meta", value: "NAME=VALUE", help: "a metadata entry", isRepeatable: true },
      { name: "ttl", value: "DURATION", help: "time without a heartbeat after which the instance is critical" },
      {
        name: "deregister-after",
        value: "DURATION",
        help: "deregister the instance once it has been critical for this long (default: ten TTLs); 0: never",
      },
      {
        name: "check-http",
        value: "URL",
        help: "add an HTTP check, which passes on status 2xx",
        isRepeatable: true,
      },
      {
        name: "check-tcp",
        value: "HOST:PORT",
        help: "add a TCP check, which passes if it can connect",
        isRepeatable: true,
      },
      { name: "check-interval", value: "DURATION", help: "interval of these checks (default: 10s)" },
    ],
    meansOwnAgent: (args) => !args.has("address"),
    load: async () => (await import("../services.ts")).register,
  }),
  agentCommand("service deregister", "Deregister one instance of a service, or all", {
    positionals: [SERVICE],
    flags: [
      { name: "id", value: "ID", help: "ID of the instance (default: the service name)" },
      { name: "all", help: "all instances of the service" },
      { name: "yes", help: "has no effect, as the command never asks" },
    ],
    note: "A running client agent's instance can be deregistered only at that agent. With --all, a client agent spares those of the others.",
    meansOwnAgent: () => true,
    load: async () => (await import("../services.ts")).deregister,
  }),
  agentCommand("service heartbeat", "Renew the TTL of a service instance", {
    positionals: [SERVICE],
    flags: [
      { ...INSTANCE, help: "ID of the instance (default: the service name); a client agent's is renewed only there" },
    ],
    meansOwnAgent: (args) => !args.has("id"),
    load: async () => (await import("../services.ts")).heartbeat,
  }),
  agentCommand(
    "service maintenance",
    "Start or end the maintenance of a service instance, which removes it from discovery",
    {
      positionals: [SERVICE],
      flags: [INSTANCE, ...MAINTENANCE_FLAGS],
      meansOwnAgent: (args) => !args.has("id"),
      load: async () => (await import("../maintenance.ts")).serviceMaintenance,
    },
  ),
];

export const MACHINE_COMMANDS: readonly Command[] = [
  agentCommand("machine list", "List client agents and their connection state", {
    load: async () => (await import("../machines.ts")).list,
  }),
  agentCommand(
    "machine maintenance",
    "Start or end the maintenance of a node, which drains all its service instances",
    {
      positionals: [
        { name: "NAME", help: "name or address of the node: a client agent, a server or an external node" },
      ],
      flags: MAINTENANCE_FLAGS,
      note: "With ACLs, the token needs cluster:admin, or cluster:read and a node rule with write in Consul's syntax. Only services that it can read are named.",
      load: async () => (await import("../maintenance.ts")).machineMaintenance,
    },
  ),
  agentCommand("machine remove", "Deregister a dead machine and its service instances now", {
    positionals: [{ name: "NAME", help: "name of the machine" }],
    load: async () => (await import("../machines.ts")).remove,
  }),
];
