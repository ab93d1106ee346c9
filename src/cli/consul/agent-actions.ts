import { messageOf } from "../../base/index.ts";
import type { ConsulClient } from "../index.ts";
import { CommandFailed, stdout, unlessUnreachable, UsageError } from "../index.ts";
import { ignored, rejected, string, boolean, type Command } from "./declaration.ts";
import { out, printError } from "./output.ts";
import { localAgent } from "./local-agent.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";

/** Commands that act on one agent. */
export const AGENT_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "force-leave",
    summary: "Removes a failed node from the cluster",
    usage: "NODE",
    flags: {
      prune: ignored(boolean("removes the node immediately"), "it is always removed immediately"),
      wan: rejected(boolean("only from the WAN pool"), "Konsul has no WAN pool"),
    },
    run: forceLeave,
  }),
  apiCommand({
    name: "info",
    summary: "Prints the agent's statistics",
    run: info,
  }),
  apiCommand({
    name: "join",
    summary: "Lets the servers at these addresses join the cluster",
    usage: "ADDRESS...",
    flags: {
      wan: rejected(
        boolean("joins another datacenter"),
        "Konsul has no WAN pool. Link the clusters with konsul datacenter invite",
      ),
    },
    run: join,
  }),
  apiCommand({
    name: "leave",
    summary: "Gracefully leaves the cluster and shuts down the local agent",
    run: async (client, args) => {
      const { node } = await localAgent(args, client, "consul leave");
      printError(`Node ${node} leaves the cluster and stops`);
      await client.done("agent/leave");
      out("Graceful leave complete");
    },
  }),
  apiCommand({
    name: "monitor",
    summary: "Streams the agent's log",
    flags: {
      "log-level": string("trace, debug, info, warn or error; info by default"),
      "log-json": boolean("JSON lines"),
    },
    run: monitor,
  }),
  apiCommand({
    name: "reload",
    summary: "Reloads the local agent's configuration",
    run: reload,
  }),
];

const [ALIVE, LEAVING] = [1, 2];

async function forceLeave(client: ConsulClient, args: Args): Promise<void> {
  const [node = ""] = args.positionals;
  await client.done(`agent/force-leave/${encodeURIComponent(node)}`);
  // For a live node the request succeeds without removing it.
  const members = await client.json<readonly { readonly Name: string; readonly Status: number }[]>("agent/members");
  if (members.some(({ Name, Status }) => Name === node && [ALIVE, LEAVING].includes(Status)))
    throw new CommandFailed(
      `${node} was not removed, as it still counts as alive. A client agent will be if it misses its heartbeats now; for a server, wait until consul members shows it as failed`,
    );
}

async function reload(client: ConsulClient, args: Args): Promise<void> {
  const { node } = await localAgent(args, client, "consul reload");
  printError(`Node ${node} reloads its configuration`);
  await client.done("agent/reload");
  out("Configuration reload triggered");
}

type Stats = Readonly<Record<string, Readonly<Record<string, string>>>>;

async function info(client: ConsulClient): Promise<void> {
  const { Stats: groups } = await client.json<{ readonly Stats: Stats }>("agent/self");
  for (const [group, values] of sorted(groups)) {
    out(`${group}:`);
    for (const [name, value] of sorted(values)) out(`\t${name} = ${value}`);
  }
}

function sorted<T>(values: Readonly<Record<string, T>>): readonly (readonly [string, T])[] {
  return Object.entries(values).toSorted(([a], [b]) => (a < b ? -1 : 1));
}

/** One successful join is enough, since the addresses belong to one cluster. */
async function join(client: ConsulClient, args: Args): Promise<void> {
  let joined = 0;
  for (const address of args.positionals) {
    try {
      await client.done(`agent/join/${encodeURIComponent(address)}`);
      joined += 1;
    } catch (cause) {
      printError(`Error joining address '${address}': ${messageOf(cause)}`);
    }
  }
  if (joined === 0) throw new UsageError("Failed to join any nodes.");
  out(`Successfully joined cluster by contacting ${joined} nodes.`);
}

async function monitor(client: ConsulClient, args: Args): Promise<number> {
  const query = {
    loglevel: args.one("log-level") ?? "info",
    ...(args.has("log-json") ? { logjson: "" } : {}),
  };
  // An interrupt is the usual end.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(0));
  for (let hasNewToken = true; hasNewToken;) {
    const { body } = await client.download("agent/monitor", { query });
    const secret = await client.secret();
    await printAll(body ?? new ReadableStream());
    // The stream also ends with its token, and does not say so. Another request names that cause, or finds a successor.
    await unlessUnreachable(async () => client.request("agent/self"));
    hasNewToken = (await client.secret()) !== secret;
  }
  printError("Remote side ended the monitor! This usually means that the remote side has exited or crashed.");
  return 1;
}

async function printAll(lines: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const part of lines) stdout.write(part);
  } catch {
    // A stream that breaks has ended.
  }
}
