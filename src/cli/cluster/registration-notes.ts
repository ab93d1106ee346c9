import type { Client } from "../agent-api/client.ts";
import { listIn, toFields, toRecord } from "../agent-api/json-record.ts";
import { say } from "../terminal/messages.ts";
import { itemLine } from "./problems.ts";

type Fields = Readonly<Record<string, unknown>>;

const TIMEOUT_MS = 3000;
const KINDS: ReadonlySet<unknown> = new Set(["service_not_synced", "service_token_invalid"]);

/** The problems that the token may see, which needs no permission on the cluster. Empty if no server responds in time. */
export async function tryAttention(client: Client): Promise<Fields> {
  const response = await client.transport
    .request({ method: "GET", path: "/cluster/attention", attemptMs: TIMEOUT_MS, shouldRetry: () => false })
    .catch(() => undefined);
  return response?.status === 200 ? toRecord(response.bytes) : {};
}

/** Says on standard error which services their client agents cannot register, or only whether `name` is one. */
export function noteRegistrationProblems(attention: Fields, name?: string): void {
  for (const item of listIn(attention, "items"))
    if (KINDS.has(item["kind"]) && (name === undefined || toFields(item["subject"])["service"] === name))
      say.warn(itemLine(item));
}
