import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { META, show, tokenText, type Fields } from "./acl-format.ts";
import type { Command } from "./declaration.ts";
import { givenText } from "./given.ts";
import { FORMAT } from "./format.ts";
import { out } from "./output.ts";
import { asking } from "./asking.ts";
import type { Words } from "./words.ts";

export const ACL_COMMANDS: readonly Command[] = [
  asking({
    name: "acl bootstrap",
    summary: "Creates the bootstrap token, which has all permissions; SECRET may be a file, or - for standard input",
    takes: "[SECRET]",
    flags: { meta: META, format: FORMAT },
    run: async (client, words) => {
      const [given] = words.positions;
      const body = given === undefined ? {} : { body: JSON.stringify({ BootstrapSecret: secretIn(given) }) };
      const made = await client.json<Fields>("acl/bootstrap", { method: "PUT", ...body });
      return show(words, made, (hasMeta) => tokenText(made, hasMeta));
    },
  }),
  asking({
    name: "acl set-agent-token",
    summary: "Sets one of the agent's tokens: default, agent, recovery, replication, dns, …",
    takes: "TYPE TOKEN",
    run: setToken,
  }),
];

/** A file, or standard input. */
function secretIn(given: string): string {
  return givenText(given === "-" ? given : `@${given}`).trim();
}

/** The types, as the API names them. */
const TYPES: ReadonlyMap<string, string> = new Map([
  ...["default", "agent", "replication", "config_file_service_registration", "dns"].map((one) => [one, one] as const),
  ["recovery", "agent_recovery"],
]);

async function setToken(client: ConsulClient, words: Words): Promise<void> {
  const [type = "", token = ""] = words.positions;
  const name = TYPES.get(type);
  if (name === undefined)
    throw new UsageError(`Unknown token type ${type}: it must be ${[...TYPES.keys()].join(", ")}`);
  const body = JSON.stringify({ Token: givenText(token) });
  await client.done(`agent/token/${name}`, { body });
  out(`ACL token ${JSON.stringify(type)} set successfully`);
}
