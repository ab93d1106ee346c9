import { flagOf, SETTINGS } from "../../config/index.ts";
import { command, JSON_FLAG, type Command, type Flag } from "../command.ts";

const SETTING_FLAGS: readonly Flag[] = [
  { name: "dev", help: "a single node in memory: nothing is written to disk" },
  { name: "config", value: "FILE", help: "settings in JSON or YAML" },
  ...SETTINGS.map((setting) => ({
    name: flagOf(setting),
    ...(setting.kind === "flag" ? {} : { value: setting.choices?.join("|") ?? setting.kind.toUpperCase() }),
    help: setting.default === undefined ? setting.help : `${setting.help} (${setting.default})`,
    isRepeatable: setting.isRepeatable,
    isSetting: true,
  })),
];

export const AGENT: Command = command("agent", "runs a node", {
  flags: SETTING_FLAGS,
  load: async () => (await import("../agent.ts")).agent,
});

/** Commands that need no running agent: certificates, settings files, and the executable itself. */
export const LOCAL_COMMANDS: readonly Command[] = [
  command("tls ca create", "makes a certificate authority for a cluster", {
    flags: [
      {
        name: "out",
        value: "FOLDER",
        help: "where konsul-ca.pem and konsul-ca-key.pem are written (default: this folder)",
      },
      { name: "name", value: "TEXT", help: "its name (default: Konsul CA)" },
      { name: "days", value: "NUMBER", help: "days until it expires (default: 3650)" },
      JSON_FLAG,
    ],
    load: async () => (await import("../tls.ts")).caCreate,
  }),
  command("tls cert create", "makes a certificate for a node's ports, signed by the authority", {
    flags: [
      { name: "node", value: "ID", help: "id of the node (required)" },
      {
        name: "host",
        value: "HOST",
        help: "name or address of the node (default: 127.0.0.1 and localhost)",
        isRepeatable: true,
      },
      { name: "cluster", value: "ID", help: "make it valid for any node of this cluster" },
      { name: "agent", help: "with --cluster: only for its machines with an agent that is no server" },
      { name: "ca", value: "FILE", help: "the authority (default: konsul-ca.pem)" },
      { name: "ca-key", value: "FILE", help: "its key (default: konsul-ca-key.pem)" },
      { name: "days", value: "NUMBER", help: "days until it expires, at most until the authority does (default: 365)" },
      { name: "out", value: "FOLDER", help: "where ID.pem and ID-key.pem are written (default: this folder)" },
      JSON_FLAG,
    ],
    load: async () => (await import("../tls.ts")).certCreate,
  }),
  command("config validate", "lists all mistakes in a settings file", {
    positions: [{ name: "FILE", help: "settings in JSON or YAML" }],
    flags: [JSON_FLAG],
    load: async () => (await import("../config.ts")).validate,
  }),
  command("completion", "prints shell completion", {
    positions: [{ name: "SHELL", help: "bash, zsh or fish" }],
    flags: [],
    load: async () => (await import("../completion.ts")).completion,
  }),
  command("version", "prints version, commit and protocol versions", {
    flags: [JSON_FLAG],
    load: async () => (await import("../version.ts")).version,
  }),
];
