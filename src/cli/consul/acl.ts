import { UsageError, type ConsulClient } from "../index.ts";
import { printTextOrJson, SHOWN, tokenText, type Fields } from "./acl-format.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { argumentText } from "./argument-data.ts";
import type { Command } from "./declaration.ts";
import { out } from "./output.ts";

export const ACL_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "acl bootstrap",
    summary: "Creates the bootstrap token, which has all permissions; SECRET may be a file, or - for standard input",
    usage: "[SECRET]",
    flags: SHOWN,
    run: async (client, args) => {
      const [given] = args.positionals;
      const body = given === undefined ? {} : { body: JSON.stringify({ BootstrapSecret: secretIn(given) }) };
      const made = await client.json<Fields>("acl/bootstrap", { method: "PUT", ...body });
      return printTextOrJson(args, made, (hasMeta) => tokenText(made, hasMeta));
    },
  }),
  apiCommand({
    name: "acl set-agent-token",
    summary: "Sets one of the agent's tokens: default, agent, recovery, replication, dns, …",
    usage: "TYPE TOKEN",
    run: setToken,
  }),
];

/** A file, or standard input. */
function secretIn(given: string): string {
  return argumentText(given === "-" ? given : `@${given}`).trim();
}

/** The types, as the API names them. */
const TYPES: ReadonlyMap<string, string> = new Map([
  ...["default", "agent", "replication", "config_file_service_registration", "dns"].map((one) => [one, one] as const),
  ["recovery", "agent_recovery"],
]);

async function setToken(client: ConsulClient, args: Args): Promise<void> {
  const [type = "", token = ""] = args.positionals;
  const name = TYPES.get(type);
  if (name === undefined)
    throw new UsageError(`Unknown token type ${type}: it must be ${[...TYPES.keys()].join(", ")}`);
  const body = JSON.stringify({ Token: argumentText(token) });
  await client.done(`agent/token/${name}`, { body });
  out(`ACL token ${JSON.stringify(type)} set successfully`);
}
