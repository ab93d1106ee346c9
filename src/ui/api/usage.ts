import type * as Api from "../../client/api-types.ts";
import { requestJson } from "./request.ts";

export async function readBusiest(signal: AbortSignal): Promise<Api.ClusterUsage> {
  return requestJson<Api.ClusterUsage>("/cluster/usage?limit=5", { signal });
}
