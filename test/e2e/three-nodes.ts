import { join } from "node:path";
import { until } from "../until.ts";
import { startAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

export interface ThreeNodes {
  readonly nodes: readonly [AgentProcess, AgentProcess, AgentProcess];
  readonly leader: AgentProcess;
  readonly followers: readonly [AgentProcess, AgentProcess];
  /** API address of each node; a restart keeps it. */
  readonly urls: readonly [string, string, string];
  /** Restarts an ended node, with the same folder and ports. */
  readonly restart: (at: number, executable?: string, isReadyAwaited?: boolean) => Promise<AgentProcess>;
  /** The node's data folder. */
  readonly folderOf: (at: number) => string;
  /** Peer port of each node. */
  readonly peerPorts: readonly number[];
}

/**
 * Three voters that agree on their leader. Any one of them may fail. `tokenFrom` is called once the first node serves;
 * `standard` is an executable other than the one under test.
 */
export async function startThreeNodes(
  flags: readonly string[] | ((at: number) => readonly string[]) = [],
  tokenFrom?: (first: AgentProcess) => Promise<string>,
  standard?: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<ThreeNodes> {
  const folder = temporaryFolder();
  const ports = freePorts(6);
  const folderOf = (at: number): string => join(folder, `n${at}`);
  const start = async (at: number, executable = standard, isReadyAwaited = true): Promise<AgentProcess> => {
    const words = [
      `--port=${ports[at]}`,
      `--node-id=node-${at}`,
      `--data-dir=${folderOf(at)}`,
      `--raft-bind-addr=127.0.0.1:${ports[3 + at]}`,
      "--join-token=secret",
      ...(at === 0 ? ["--bootstrap"] : [`--join=127.0.0.1:${ports[3]}`]),
      ...(typeof flags === "function" ? flags(at) : flags),
    ];
    return startAgent(words, environment, {
      isReadyAwaited,
      ...(executable === undefined ? {} : { executable }),
    });
  };
  const first = await start(0);
  const token = await tokenFrom?.(first);
  const leaderSeenBy = async (node: AgentProcess): Promise<string | undefined> => leaderOf(node, token);
  const nodes = [first, await start(1), await start(2)] as const;
  for (const node of nodes)
    await until("the node knows the leader", () => leaderSeenBy(node), { is: (seen) => seen !== undefined });
  // Since then the leader may have changed, or be unknown for a moment.
  const at = Number((await until("a leader is known", () => leaderSeenBy(nodes[0]))).split("-")[1]);
  const [leader, second, third] = [nodes[at], nodes[(at + 1) % 3], nodes[(at + 2) % 3]];
  if (leader === undefined || second === undefined || third === undefined) throw new Error("there are three nodes");
  const urls = [nodes[0].url, nodes[1].url, nodes[2].url] as const;
  return { nodes, leader, followers: [second, third], urls, restart: start, folderOf, peerPorts: ports.slice(3) };
}

/** Undefined until there are three voters and a leader, and the last change of members has ended. */
async function leaderOf(node: AgentProcess, token = ""): Promise<string | undefined> {
  const status: {
    readonly voters?: number;
    readonly failure_tolerance?: number | null;
    readonly leader?: { readonly id: string } | null;
  } = Object(await (await fetch(`${node.url}/cluster/status`, { headers: { "X-Konsul-Token": token } })).json());
  return status.voters === 3 && status.failure_tolerance === 1 ? status.leader?.id : undefined;
}
