import { agentCommand, CONSISTENT_FLAG, type Command, type Positional } from "../command.ts";

const SESSION: Positional = { name: "ID", help: "ID of the session" };

export const SESSION_COMMANDS: readonly Command[] = [
  agentCommand("session list", "List sessions and the keys that they have locked", {
    flags: [CONSISTENT_FLAG],
    load: async () => (await import("../sessions.ts")).list,
  }),
  agentCommand("session create", "Create a session and print its ID", {
    flags: [
      {
        name: "ttl",
        value: "DURATION",
        help: "the session expires unless renewed within this time, 1s to 24h; 0: never (required)",
      },
      { name: "name", value: "TEXT", help: "a label for operators" },
      {
        name: "behavior",
        value: "release|delete",
        help: "what happens to its locked keys when it ends (default: release)",
      },
      {
        name: "lock-delay",
        value: "DURATION",
        help: "how long its locks stay unavailable if it ends without releasing them, 0 to 60s (default: 15s)",
      },
    ],
    note: "Take and release locks with konsul kv put --acquire and --release. konsul lock manages a session for you.",
    load: async () => (await import("../sessions.ts")).create,
  }),
  agentCommand("session get", "Show a session", {
    positionals: [SESSION],
    flags: [CONSISTENT_FLAG],
    load: async () => (await import("../sessions.ts")).get,
  }),
  agentCommand("session renew", "Restart the TTL of a session; exit with 1 if it has ended", {
    positionals: [SESSION],
    load: async () => (await import("../sessions.ts")).renew,
  }),
  agentCommand("session delete", "Destroy a session, which loses its locks", {
    positionals: [{ ...SESSION, help: "ID of the session; - reads one ID from each line of standard input" }],
    note: "Its locked keys are unlocked or deleted, according to its behavior, and its lock delay begins.",
    load: async () => (await import("../sessions.ts")).remove,
  }),
];
