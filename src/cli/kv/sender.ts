import type { Sender } from "../../bulk/index.ts";
import { failure, type ApiResponse, type Client } from "../agent-api/client.ts";

/** A client as the module `bulk` uses it. `Client.write` has idempotency keys of its own, and a command repeats no write. */
export function senderOf(client: Client): Sender<ApiResponse> {
  return {
    send: async ({ method, path, body, onceKey }) =>
      onceKey === undefined ? client.request(method, path, body) : client.write(method, path, body),
    explain: (reply) => failure(reply).message,
  };
}
