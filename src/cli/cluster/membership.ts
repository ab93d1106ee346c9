import { plural, printable } from "../../base/index.ts";
import type { MemberRemoved } from "../../client/index.ts";
import { Client, jsonOf } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { printConfirmation, printResult } from "../terminal/output.ts";

export async function leave(args: ParsedArgs): Promise<number> {
  const node = args.one("node") ?? args.positionals[0];
  if (node === undefined) throw new UsageError("konsul cluster leave needs ID: the server to remove");
  const client = new Client(args);
  printChange(args, await client.json("DELETE", `/cluster/leave/${encodeURIComponent(node)}`));
  return warnOfZeroTolerance(args, client);
}

export async function join(args: ParsedArgs): Promise<number> {
  const [address, id] = [args.one("address"), args.one("id")];
  if (address === undefined)
    throw new UsageError("--address is missing: set it to the peer address (HOST:PORT) of the joining server");
  const body = { address, ...(id === undefined ? {} : { node_id: id }) };
  const joined = await new Client(args).json("POST", "/cluster/join", body);
  return printConfirmation(args, { ...joined, message: `Joined as ${joined.status}:` });
}

/** The agent that is called leaves and shuts down, not the leader. */
export async function leaveSelf(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("POST", "/leave");
  return printResult(args, body, { note: `${labelIn(body)}: ${body.message}` });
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

export async function acceptSize(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("POST", "/cluster/accept-size");
  return printResult(args, body, { note: `The size of the cluster is ${plural(body.voters, "voter")}` });
}

async function changeRole(args: ParsedArgs, change: "promote" | "demote"): Promise<number> {
  const [id = ""] = args.positionals;
  const client = new Client(args);
  const name = encodeURIComponent(id);
  const body =
    change === "promote"
      ? await client.json("POST", `/cluster/promote/${name}`)
      : await client.json("POST", `/cluster/demote/${name}`);
  printChange(args, body);
  return warnOfZeroTolerance(args, client);
}

function printChange(args: ParsedArgs, body: MemberRemoved): number {
  return printResult(args, body, { note: `${body.message} ${labelIn(body)}` });
}

function labelIn({ node_id: id, node_name: name = id }: MemberRemoved): string {
  return `${id}${name === id ? "" : ` (${printable(name)})`}`;
}

/** Warns if the next failure would stop the cluster. The command has already succeeded. */
async function warnOfZeroTolerance(args: ParsedArgs, client: Client): Promise<number> {
  const status = await client.attempt("GET", "/cluster/status").catch(() => undefined);
  if (status?.status !== 200) return 0;
  const { voters, failure_tolerance: tolerance } = jsonOf(status);
  if (tolerance === 0 && !args.has("json")) say.info(`${plural(voters, "voter")} left: the failure tolerance is 0`);
  return 0;
}
