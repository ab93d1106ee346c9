import { messageOf } from "../../base/index.ts";
import type { ConsulClient } from "../index.ts";
import { CommandFailed, UsageError } from "../index.ts";
import { idle, text, truth, type Command } from "./declaration.ts";
import { out, problem } from "./output.ts";
import { ownAgent } from "./own-agent.ts";
import { asking } from "./asking.ts";
import type { Words } from "./words.ts";

/** Commands that act on one agent. */
export const AGENT_COMMANDS: readonly Command[] = [
  asking({
    name: "force-leave",
    summary: "Removes a failed node from the cluster",
    takes: "NODE",
    flags: {
      prune: idle(truth("removes the node immediately"), "it is always removed immediately"),
      wan: idle(truth("only from the WAN pool"), "there is one datacenter"),
    },
    run: forceLeave,
  }),
  asking({
    name: "info",
    summary: "Prints the agent's statistics",
    run: info,
  }),
  asking({
    name: "join",
    summary: "Lets the servers at these addresses join the cluster",
    takes: "ADDRESS...",
    flags: { wan: idle(truth("joins another datacenter"), "there is one datacenter") },
    run: join,
  }),
  asking({
    name: "leave",
    summary: "Gracefully leaves the cluster and shuts down the local agent",
    run: async (client, words) => {
      const { node } = await ownAgent(words, client, "consul leave");
      problem(`Node ${node} leaves the cluster and stops`);
      await client.done("agent/leave");
      out("Graceful leave complete");
    },
  }),
  asking({
    name: "monitor",
    summary: "Streams the agent's log",
    flags: {
      "log-level": text("trace, debug, info, warn or error; info by default"),
      "log-json": truth("JSON lines"),
    },
    run: monitor,
  }),
  asking({
    name: "reload",
    summary: "Reloads the local agent's configuration",
    run: reload,
  }),
];

const ALIVE = 1;

async function forceLeave(client: ConsulClient, words: Words): Promise<void> {
  const [node = ""] = words.positions;
  await client.done(`agent/force-leave/${encodeURIComponent(node)}`);
  // For a live node the request succeeds without removing it.
  const members = await client.json<readonly { readonly Name: string; readonly Status: number }[]>("agent/members");
  if (members.some(({ Name, Status }) => Name === node && Status === ALIVE))
    throw new CommandFailed(
      `${node} was not removed, as it still counts as alive: wait until consul members shows it as failed`,
    );
}

async function reload(client: ConsulClient, words: Words): Promise<void> {
  await ownAgent(words, client, "consul reload");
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
async function join(client: ConsulClient, words: Words): Promise<void> {
  let joined = 0;
  for (const address of words.positions) {
    try {
      await client.done(`agent/join/${encodeURIComponent(address)}`);
      joined += 1;
    } catch (cause) {
      problem(`Error joining address '${address}': ${messageOf(cause)}`);
    }
  }
  if (joined === 0) throw new UsageError("Failed to join any nodes.");
  out(`Successfully joined cluster by contacting ${joined} nodes.`);
}

async function monitor(client: ConsulClient, words: Words): Promise<number> {
  const query = {
    loglevel: words.one("log-level") ?? "info",
    ...(words.has("log-json") ? { logjson: "" } : {}),
  };
  // An interrupt is the usual end.
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(0));
  const { body } = await client.download("agent/monitor", { query });
  const lines: AsyncIterable<Uint8Array> = body ?? new ReadableStream();
  try {
    for await (const part of lines) process.stdout.write(part);
  } catch {
    // Reported below.
  }
  problem("Remote side ended the monitor! This usually means that the remote side has exited or crashed.");
  return 1;
}
