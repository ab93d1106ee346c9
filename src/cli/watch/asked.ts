import { errorOf, type Reply } from "../../client/index.ts";
import type { Client } from "../agent-api/client.ts";

/** A further read within a watch, which retries or explains its errors. @throws KonsulError */
export async function asked(client: Client, path: string): Promise<Reply> {
  const reply = await client.transport.attempt({ path });
  if (reply.status >= 300 && reply.status !== 404) throw errorOf(reply);
  return reply;
}
