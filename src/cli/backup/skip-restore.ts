import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { printResult } from "../terminal/output.ts";

export async function skipRestore(args: ParsedArgs): Promise<number> {
  if (!args.has("yes"))
    throw new CommandFailed(
      "This starts the cluster EMPTY, without the data and ACL tokens of its backups, which stay in the store. Add --yes to confirm",
    );
  const body = await new Client(args).json("POST", "/backup/skip-restore");
  return printResult(args, body, { note: "The cluster starts empty" });
}
