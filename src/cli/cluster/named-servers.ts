import { printable, type NamedServer } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { widthOf } from "../terminal/layout.ts";
import { rowsOf } from "../terminal/output.ts";
import { withServerNames } from "../terminal/server-names.ts";
import { wrap } from "../terminal/wrap.ts";

const NAMES_TIMEOUT_MS = 2000;

/** The `nodes` of the cluster's status. */
export function namedServers(nodes: unknown): readonly NamedServer[] {
  return rowsOf(nodes, ["id", "name"]).map(([id = "", name = ""]) => ({ id, name: printable(name) }));
}

/** The servers, to name the IDs in another response. Empty if the token may not read them, or no agent responds in time. */
export async function readServers({ transport }: Client): Promise<readonly NamedServer[]> {
  const response = await transport
    .request({ path: "/cluster/peers", attemptMs: NAMES_TIMEOUT_MS, shouldRetry: () => false })
    .catch(() => undefined);
  return response?.status === 200 ? namedServers(toRecord(response.bytes)["peers"]) : [];
}

export async function failureWithNames({ message }: CommandFailed, args: ParsedArgs): Promise<CommandFailed> {
  return new CommandFailed(withServerNames(message, await readServers(new Client(args))));
}

/** Sentences about servers for standard output. A terminal gets them wrapped and with names, and a script unchanged. */
export function aboutServers(lines: readonly string[], servers: readonly NamedServer[]): string {
  return wrap(withServerNames(lines.join("\n"), widthOf() === undefined ? [] : servers));
}
