import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { string, type Command } from "./declaration.ts";
import { out } from "./output.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";

export const EVENT_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "event",
    summary: "Fires a user event",
    usage: "[PAYLOAD]",
    flags: {
      name: string("the name of the event"),
      node: string("a regular expression: only for agents whose node name matches"),
      service: string("a regular expression: only for agents with a service that matches"),
      tag: string("with -service: a regular expression for the tags of the service"),
    },
    run: fire,
  }),
];

async function fire(client: ConsulClient, args: Args): Promise<void> {
  const name = args.one("name") ?? "";
  if (name === "") throw new UsageError("Event name must be specified: -name=NAME");
  const filters = ["node", "service", "tag"].flatMap((flag) => {
    const value = args.one(flag) ?? "";
    return value === "" ? [] : [[flag, value] as const];
  });
  const query = Object.fromEntries(filters);
  if (query["tag"] !== undefined && query["service"] === undefined)
    throw new UsageError("Cannot provide tag filter without service filter.");
  const { ID } = await client.json<{ readonly ID: string }>(`event/fire/${encodeURIComponent(name)}`, {
    method: "PUT",
    query,
    body: args.positionals[0] ?? "",
  });
  out(`Event ID: ${ID}`);
}
