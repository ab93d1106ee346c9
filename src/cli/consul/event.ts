import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { text, type Command } from "./declaration.ts";
import { out } from "./output.ts";
import { asking } from "./asking.ts";
import type { Words } from "./words.ts";

export const EVENT_COMMANDS: readonly Command[] = [
  asking({
    name: "event",
    summary: "Fires a user event",
    takes: "[PAYLOAD]",
    flags: {
      name: text("the name of the event"),
      node: text("a regular expression: only for agents whose node name matches"),
      service: text("a regular expression: only for agents with a service that matches"),
      tag: text("with -service: a regular expression for the tags of the service"),
    },
    run: fire,
  }),
];

async function fire(client: ConsulClient, words: Words): Promise<void> {
  const name = words.one("name") ?? "";
  if (name === "") throw new UsageError("Event name must be specified: -name=NAME");
  const filters = ["node", "service", "tag"].flatMap((flag) => {
    const value = words.one(flag) ?? "";
    return value === "" ? [] : [[flag, value] as const];
  });
  const query = Object.fromEntries(filters);
  if (query["tag"] !== undefined && query["service"] === undefined)
    throw new UsageError("Cannot provide tag filter without service filter.");
  const { ID } = await client.json<{ readonly ID: string }>(`event/fire/${encodeURIComponent(name)}`, {
    method: "PUT",
    query,
    body: words.positions[0] ?? "",
  });
  out(`Event ID: ${ID}`);
}
