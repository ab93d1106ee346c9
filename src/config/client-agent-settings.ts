import { choice, duration, flag, list, path, ratio } from "./kinds.ts";

const HOUR_MS = 3_600_000;

/** The join token of `consul agent` without `encrypt`. Everybody knows it. */
export const PUBLIC_JOIN_TOKEN = "consul";

export const IS_CLIENT = flag({
  key: "client",
  default: "false",
  help: "run as a client agent, which is not a Raft member and connects to the servers in raft.join_addresses",
});

/** Settings of a client agent. */
export const MACHINE = {
  services: list({
    key: "machine.services",
    isReloadable: true,
    help: "service definition files (YAML, JSON or Consul's HCL), or directories of them; reloaded when they change",
  }),
  leave: choice({
    key: "machine.leave",
    isReloadable: true,
    default: "auto",
    choices: ["yes", "no", "auto"],
    help: "whether the machine leaves the cluster when its agent stops; auto: only when systemd shuts down the machine",
  }),
  catalogAgeMsMax: duration({
    key: "machine.catalog_max_age",
    default: "24h",
    min: 0,
    // The headers of a response cannot report a much greater age.
    max: 21 * 24 * HOUR_MS,
    help: "maximum age of the stored catalog that a client agent serves if it starts without a reachable server; 0: store none",
  }),
};

/** A server's settings for its client agents. */
export const AGENTS = {
  joinTokens: list({
    key: "agents.join_tokens",
    isReloadable: true,
    isSecret: true,
    help: "join tokens that admit only client agents; those in raft.join_tokens also admit them",
  }),
  joinTokenFile: path({
    key: "agents.join_token_file",
    help: "file with the client agents' join tokens, one per line",
  }),
  acceptsUnrelated: flag({
    key: "agents.accept_unrelated",
    isReloadable: true,
    default: "false",
    help: "admit client agents with the cache of another cluster, although the restore at bootstrap did not bring back that cluster's data",
  }),
  ttlMs: duration({
    key: "agents.ttl",
    isReloadable: true,
    default: "13s",
    min: 5_000,
    max: HOUR_MS,
    help: "time without contact after which a machine and its service instances turn critical",
  }),
  holdShare: ratio({
    key: "agents.hold_share",
    isReloadable: true,
    default: "0.6",
    help: "if more than this fraction of the machines disconnects at once, a network partition is suspected and they do not turn critical; 0: off",
  }),
  holdMs: duration({
    key: "agents.hold_time",
    isReloadable: true,
    default: "10m",
    max: 24 * HOUR_MS,
    help: "maximum time for which a suspected partition keeps machines from turning critical",
  }),
  forgetAfterMs: duration({
    key: "agents.forget_after",
    isReloadable: true,
    default: "24h",
    min: 60_000,
    max: 366 * 24 * HOUR_MS,
    help: "time after which a dead machine and its service instances are deregistered",
  }),
};
