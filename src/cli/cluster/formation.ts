import { printable } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, Unreachable } from "../errors.ts";

/** The command has used up its own timeout already. */
const TIMEOUT = "2s";

/** Reads the status. If that fails because no cluster has formed, the failure says what the servers wait for. */
export async function explainingFormation<T>(args: ParsedArgs, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    // With several addresses, the last attempt may have gone to a server that is unreachable.
    const mayBeForming =
      cause instanceof Unreachable || (cause instanceof CommandFailed && cause.message.endsWith("(no_leader)"));
    throw (mayBeForming ? await formationFailure(args) : undefined) ?? cause;
  }
}

/**
 * The failure that says what the servers without a cluster wait for. Undefined: none says so. Each one is asked, because
 * a server with a wrong certificate or setting has another view than the rest.
 */
async function formationFailure(args: ParsedArgs): Promise<CommandFailed | undefined> {
  const ask = async (address: string): Promise<{ readonly address: string; readonly reason: unknown }> => {
    const client = new Client(args.with("http-addr", address).with("timeout", TIMEOUT));
    const response = await client.attempt("GET", "/cluster/status").catch(() => undefined);
    return { address, reason: response?.status === 503 ? toRecord(response.bytes)["formation"] : undefined };
  };
  const views = await Promise.all([...new Set(new Client(args).addresses)].map(ask));
  const waiting = views.filter(({ reason }) => typeof reason === "string");
  if (waiting.length === 0) return undefined;
  const lines = [...Map.groupBy(waiting, ({ reason }) => String(reason))].map(([reason, same]) =>
    printable(`  ${same.map(({ address }) => address).join(", ")}: ${reason}`),
  );
  const subject = waiting.length === 1 ? "This server is" : "These servers are";
  return new CommandFailed([`${subject} waiting to form or join a cluster (no_leader):`, ...lines].join("\n"));
}
