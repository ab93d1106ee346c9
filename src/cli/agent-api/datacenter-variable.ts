import { printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { say } from "../terminal/messages.ts";
import { Client } from "./client.ts";

/** `KONSUL_DATACENTER` is a setting of the agent, and selects nothing. Warns if it may be meant to. */
export async function warnOfDatacenterVariable(args: ParsedArgs, named: string): Promise<void> {
  const own = await ownDatacenter(args).catch(() => undefined);
  if (typeof own !== "string" || own.toLowerCase() === named.toLowerCase()) return;
  const advice = `To use ${named}, add --datacenter ${named}`;
  say.warn(printable(`KONSUL_DATACENTER only names an agent's own datacenter: this command uses ${own}. ${advice}`));
}

/** The command itself reports an agent that fails. */
async function ownDatacenter(args: ParsedArgs): Promise<unknown> {
  const { bytes } = await new Client(args.with("timeout", "2s")).attempt("GET", "/v1/catalog/datacenters");
  const names: unknown = JSON.parse(new TextDecoder().decode(bytes));
  return Array.isArray(names) ? names[0] : undefined;
}
