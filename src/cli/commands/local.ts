import { flagOf, settingsBySection } from "../../config/index.ts";
import { command, JSON_FLAG, type Command, type Flag } from "../command.ts";

function agentFlags(): readonly Flag[] {
  return [
    { name: "dev", help: "run a single in-memory server for development; nothing is written to disk" },
    { name: "config", value: "FILE", help: "configuration file in YAML or JSON" },
    ...[...settingsBySection()].flatMap(([section, settings]) =>
      settings.map((setting) => ({
        name: flagOf(setting),
        ...(setting.kind === "flag" ? {} : { value: setting.choices?.join("|") ?? setting.kind.toUpperCase() }),
        help: (setting.default ?? "") === "" ? setting.help : `${setting.help} (default: ${setting.default})`,
        isRepeatable: setting.isRepeatable,
        isSetting: true,
        section,
      })),
    ),
  ];
}

let knownAgentFlags: readonly Flag[] | undefined;

export const AGENT: Command = {
  ...command("agent", "Run a server or a client agent", {
    note: "Each setting is also an environment variable and a key of the configuration file. Precedence: flag, environment variable, file, default.",
    load: async () => (await import("../agent.ts")).agent,
  }),
  // Built on first use: they would take a sixth of the time of any other command.
  get flags() {
    return (knownAgentFlags ??= agentFlags());
  },
};

/** Commands that need no running agent. */
export const LOCAL_COMMANDS: readonly Command[] = [
  command("init", "Create the configuration of a secure cluster: server.yaml, client.yaml and admin.env", {
    flags: [
      {
        name: "servers",
        value: "HOST,…",
        help: "addresses or names of the 1, 3, 5 or 7 servers (required)",
        isRepeatable: true,
      },
      {
        name: "datacenter",
        value: "NAME",
        help: "name of the cluster in the status, the web UI and DNS, such as prod (default: dc1)",
      },
      {
        name: "load-balancer",
        value: "HOST,…",
        help: "further names or addresses by which clients reach the servers",
        isRepeatable: true,
      },
      {
        name: "backup",
        value: "URL",
        help: "back up continuously to s3://BUCKET/PREFIX or file:///DIRECTORY, with a new key in server.yaml",
      },
      { name: "etcd", help: "serve etcd's API on port 2379: on the servers, and on loopback at the client agents" },
      { name: "out", value: "DIR", help: "directory for the three files (default: the current one)" },
      JSON_FLAG,
    ],
    note: "It needs no network, and overwrites no file.",
    load: async () => (await import("../init/init.ts")).init,
  }),
  command("scripts", "Write the shell scripts that the runbooks use", {
    flags: [{ name: "out", value: "DIR", help: "directory for the scripts (default: the current one)" }, JSON_FLAG],
    note: "push.sh validates and installs a configuration file on hosts, roll.sh does so with a rolling restart, set-servers.sh changes the servers in the files of konsul init, and konsul-rolling-upgrade upgrades the servers. No file is overwritten.",
    load: async () => (await import("../scripts/scripts.ts")).writeScripts,
  }),
  command("tls rotate", "Create the files of konsul init anew, with a new CA and new join tokens", {
    positionals: [{ name: "DIR", help: "directory with the current server.yaml, client.yaml and admin.env" }],
    flags: [
      { name: "out", value: "DIR", help: "directory for the new files and server-transition.yaml (required)" },
      { name: "keep-ca", help: "replace only the join tokens" },
      JSON_FLAG,
    ],
    note: "It changes no running agent. Your other settings, the backup key and the bootstrap token stay.",
    load: async () => (await import("../init/rotate.ts")).rotate,
  }),
  command("tls ca create", "Create a certificate authority (CA) for a cluster", {
    flags: [
      {
        name: "out",
        value: "DIR",
        help: "directory for konsul-ca.pem and konsul-ca-key.pem (default: the current one)",
      },
      { name: "name", value: "TEXT", help: "common name of the CA (default: Konsul CA)" },
      { name: "days", value: "NUMBER", help: "validity in days (default: 3650)" },
      JSON_FLAG,
    ],
    load: async () => (await import("../tls.ts")).caCreate,
  }),
  command("tls cert create", "Create a certificate for an agent or a client, signed by the CA", {
    flags: [
      { name: "node", value: "ID", help: "ID of the node (required without --client)" },
      {
        name: "client",
        value: "ID",
        help: "instead of --node: common name of a client of the APIs, such as kube-apiserver",
      },
      {
        name: "host",
        value: "HOST",
        help: "DNS name or IP address of the node (default: 127.0.0.1 and localhost)",
        isRepeatable: true,
      },
      { name: "cluster", value: "ID", help: "make it valid for any node of this cluster" },
      { name: "agent", help: "with --cluster: make it valid only for client agents" },
      { name: "ca", value: "FILE", help: "the CA certificate (default: konsul-ca.pem)" },
      { name: "ca-key", value: "FILE", help: "the CA's private key (default: konsul-ca-key.pem)" },
      { name: "days", value: "NUMBER", help: "validity in days, limited to that of the CA (default: 365)" },
      { name: "out", value: "DIR", help: "directory for ID.pem and ID-key.pem (default: the current one)" },
      JSON_FLAG,
    ],
    load: async () => (await import("../tls.ts")).certCreate,
  }),
  command(
    "config validate",
    "Report all errors and insecure settings in a configuration file and the files that it names",
    {
      positionals: [{ name: "FILE", help: "configuration file in YAML or JSON" }],
      flags: [
        { name: "env-file", value: "FILE", help: "the agent's environment variables, such as /etc/konsul/environment" },
        JSON_FLAG,
      ],
      load: async () => (await import("../config.ts")).validate,
    },
  ),
  command("version", "Print the version, commit and protocol versions", {
    flags: [JSON_FLAG],
    load: async () => (await import("../version.ts")).version,
  }),
];
