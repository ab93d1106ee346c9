// Where a client sends its requests: to a server, or to a client agent in front of one.
import { freePorts } from "../../e2e/free-ports.ts";
import { startAgent, startMachine, type Settings } from "../agent.ts";

/** A client agent gets these from its servers. */
const OF_SERVERS = /^(?:acl|tracing|raft)\./;

const withEtcd = (settings: Settings) => ({ "etcd.port": freePorts(1)[0], ...settings });

export const PLACES = {
  "at a server": async (settings: Settings = {}) => {
    const agent = await startAgent(withEtcd(settings));
    return { agent, server: agent };
  },
  /** The server has etcd's port off, as it need not serve etcd's clients itself. */
  "through a client agent": async (settings: Settings = {}) => {
    const entries = Object.entries(settings);
    const ofServer = Object.fromEntries(entries.filter(([name]) => OF_SERVERS.test(name) || name === "log_level"));
    const peer = `127.0.0.1:${freePorts(1)[0]}`;
    const raft = { "raft.bootstrap": true, "raft.bind_addr": peer, "raft.join_tokens": ["secret"], ...ofServer };
    const server = await startAgent({ ...raft, "raft.node_name": "server" });
    const own = Object.fromEntries(entries.filter(([name]) => !OF_SERVERS.test(name)));
    const agent = await startMachine([raft["raft.advertise_addr"] ?? peer], withEtcd({ ...own, "dns.port": 0 }));
    return { agent, server };
  },
};
