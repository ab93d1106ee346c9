import { Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { plural, printConfirmation, text } from "../terminal/output.ts";

export async function leave(args: ParsedArgs): Promise<number> {
  const node = args.one("node") ?? args.positionals[0];
  if (node === undefined) throw new UsageError("The ID of the node that is to leave is missing");
  const client = new Client(args);
  printConfirmation(args, await client.json("DELETE", `/cluster/leave/${encodeURIComponent(node)}`));
  return sayTolerance(args, client);
}

export async function join(args: ParsedArgs): Promise<number> {
  const [address, id] = [args.one("address"), args.one("id")];
  if (address === undefined)
    throw new UsageError("--address is missing: HOST:PORT of the peer port of the node that joins");
  const body = { address, ...(id === undefined ? {} : { node_id: id }) };
  const joined = await new Client(args).json("POST", "/cluster/join", body);
  return printConfirmation(args, { ...joined, message: `Joined as ${text(joined["status"])}:` });
}

/** The asked node itself leaves and stops, not the leader. */
export async function leaveSelf(args: ParsedArgs): Promise<number> {
  return printConfirmation(args, await new Client(args).json("POST", "/leave"));
}

export async function transfer(args: ParsedArgs): Promise<number> {
  const to = args.one("to");
  return printConfirmation(
    args,
    await new Client(args).json("POST", "/cluster/transfer", to === undefined ? undefined : { to }),
  );
}

export async function promote(args: ParsedArgs): Promise<number> {
  return changeRole(args, "promote");
}

export async function demote(args: ParsedArgs): Promise<number> {
  return changeRole(args, "demote");
}

async function changeRole(args: ParsedArgs, change: "promote" | "demote"): Promise<number> {
  const [id = ""] = args.positionals;
  const client = new Client(args);
  printConfirmation(args, await client.json("POST", `/cluster/${change}/${encodeURIComponent(id)}`));
  return sayTolerance(args, client);
}

/** People should know when the next failure stops the cluster. The command itself is done by then. */
async function sayTolerance(args: ParsedArgs, client: Client): Promise<number> {
  const status = await client.attempt("GET", "/cluster/status").catch(() => undefined);
  const { voters, failure_tolerance: tolerance } = toRecord(status?.bytes ?? new Uint8Array());
  if (tolerance === 0 && !args.has("json")) say.info(`${plural(voters, "voter")} left: none may fail`);
  return 0;
}
