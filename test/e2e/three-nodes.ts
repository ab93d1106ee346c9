import { startAgent, type AgentProcess } from "./agent-process.ts";
import { site, untilWhole } from "./site.ts";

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
  const one = site(3);
  const start = async (at: number, executable = standard, isReadyAwaited = true): Promise<AgentProcess> => {
    const words = one.joiningFlags(at, ...(typeof flags === "function" ? flags(at) : flags));
    return startAgent(words, environment, {
      isReadyAwaited,
      ...(executable === undefined ? {} : { executable }),
    });
  };
  const first = await start(0);
  const token = await tokenFrom?.(first);
  const nodes = [first, await start(1), await start(2)] as const;
  const at = await untilWhole(one.urls, token);
  const [leader, second, third] = [nodes[at], nodes[(at + 1) % 3], nodes[(at + 2) % 3]];
  if (leader === undefined || second === undefined || third === undefined) throw new Error("there are three nodes");
  const urls = [nodes[0].url, nodes[1].url, nodes[2].url] as const;
  return {
    nodes,
    leader,
    followers: [second, third],
    urls,
    restart: start,
    folderOf: one.dataDir,
    peerPorts: one.peer,
  };
}
