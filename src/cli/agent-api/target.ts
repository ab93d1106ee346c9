import { existsSync } from "node:fs";
import type { Command, ParsedArgs } from "../command.ts";

/** Where the systemd unit has the agent's configuration. */
const LOCAL_CONFIG = "/etc/konsul/konsul.yaml";

/** Settles which agent a command calls, where the given addresses leave that open. @throws UsageError */
export async function withTarget(command: Command, args: ParsedArgs, configFile = LOCAL_CONFIG): Promise<ParsedArgs> {
  const list = args.one("http-addr") ?? process.env["KONSUL_HTTP_ADDR"] ?? "";
  if (list.trim() === "")
    return existsSync(configFile) ? (await import("./local-server.ts")).withLocalServer(args, configFile) : args;
  const changesAgent = command.changesAgent?.(args) === true;
  if (!changesAgent && command.meansOwnAgent?.(args) !== true) return args;
  const [{ addressesOf }, agents] = await Promise.all([import("./connection.ts"), import("./one-agent.ts")]);
  const [urls, name] = [addressesOf(args), ["konsul", ...command.path].join(" ")];
  // On a host with an agent, the variable may be from before the cluster grew, or name a load balancer.
  const isInherited = !args.has("http-addr") && existsSync(configFile);
  if (changesAgent)
    return isInherited || new Set(urls).size > 1 ? args.with("http-addr", await agents.ownAgent(urls, name)) : args;
  if (isInherited) await agents.warnOfOtherAgent(urls, name);
  return args;
}
