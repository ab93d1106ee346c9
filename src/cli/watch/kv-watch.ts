import { followEvents, type ServerEvent } from "../../client/index.ts";
import { Client, withCommandErrors } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { text } from "../terminal/output.ts";
import { onTerminal, write } from "../terminal/standard-output.ts";
import { watchWaitLog } from "./follow.ts";

/** Prints changes until it is interrupted. After a broken connection it continues where it stopped. */
export async function watch(args: ParsedArgs): Promise<number> {
  const [key] = args.positionals;
  const prefix = args.one("prefix");
  if ((key === undefined) === (prefix === undefined)) throw new UsageError("Use either KEY or --prefix");
  const scope = key === undefined ? { prefix: prefix ?? "" } : { key };
  const client = new Client(args);
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.json("GET", "/health/live");
  const events = followEvents(client.transport, { scope, onFailure: watchWaitLog() });
  for await (const event of withCommandErrors(events)) await show(args, event);
  return 0;
}

/** Resolves when the line is flushed. Until then changes wait in the agent's bounded window, not in this process. */
async function show(args: ParsedArgs, { name, id, data }: ServerEvent): Promise<void> {
  if (args.has("json")) await write(`${JSON.stringify({ event: name, id, ...data })}\n`);
  else if (name === "put")
    await write(`put ${onTerminal(text(data["key"]))} ${text(data["value"] ?? data["value_base64"])}\n`);
  else if (name === "delete") await write(`delete ${onTerminal(text(data["key"]))}\n`);
  else say.info(`${name}: ${text(data["message"] ?? "changes were missed, read the keys again")}`);
}
