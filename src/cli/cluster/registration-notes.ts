import type { Attention } from "../../client/index.ts";
import type { Client } from "../agent-api/client.ts";
import { say } from "../terminal/messages.ts";
import { itemLine } from "./problems.ts";

const TIMEOUT_MS = 3000;
const KINDS: ReadonlySet<string> = new Set(["service_not_synced", "service_token_invalid"]);

/** The problems that the token may see, which needs no permission on the cluster. Undefined if no server responds in time. */
export async function tryAttention(client: Client): Promise<Attention | undefined> {
  return client.tryGet("/cluster/attention", TIMEOUT_MS);
}

/** Says on standard error which services their client agents cannot register, or only whether `name` is one. */
export function noteRegistrationProblems(attention: Attention | undefined, name?: string): void {
  for (const item of attention?.items ?? [])
    if (KINDS.has(item.kind) && (name === undefined || item.subject.service === name)) say.warn(itemLine(item));
}
