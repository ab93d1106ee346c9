import { isLinkAccessor } from "../../fsm/index.ts";
import type { RequestContext } from "../request-context.ts";
import { FORWARDED_HEADER } from "./linked-datacenters.ts";

/** Such a request reaches no third datacenter. Call it once the caller is known. */
export function isFromLink({ request, caller }: Pick<RequestContext, "request" | "caller">): boolean {
  return request.headers.get(FORWARDED_HEADER) !== null || isLinkAccessor(caller.accessor);
}
