import { failure, jsonOf, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { pathOf } from "./keys.ts";

/** A response of `/changes` about keys. Unless `isStale`, it has every acknowledged write. @throws CommandFailed */
export async function readChanges(client: Client, query: URLSearchParams, isStale: boolean): Promise<object> {
  const path = `/changes?${query.toString()}` as const;
  if (isStale) return client.json("GET", path);
  const response = await client.request("GET", `${path}&consistent=true`);
  if (response.status === 200) return jsonOf(response);
  if (response.status !== 400 || toRecord(response.bytes)["field"] !== "consistent") throw failure(response);
  // A server before 2.1.0 rejects the parameter here. A linearizable read of keys makes it catch up instead.
  await client.json(
    "GET",
    pathOf(undefined, { prefix: query.get("prefix") ?? "", keys: "true", limit: "1", consistent: "true" }),
  );
  return client.json("GET", path);
}
