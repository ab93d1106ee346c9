import { askServer, canForward, type Context } from "../../../app/index.ts";
import type { ForwardedResponse } from "../../../cluster/index.ts";
import type { Call } from "../route.ts";

/** The response is too large to forward between servers. */
const TOO_LARGE = 504;

/**
 * A page of a snapshot that another server holds. Behind a load balancer, each page may be requested from a
 * different server. Undefined: no server has the snapshot.
 */
export async function remotePage(context: Context, call: Call): Promise<Response | undefined> {
  // The server that forwarded this request queries all servers itself.
  if (!canForward(context, call)) return undefined;
  const { url } = call;
  const short = new URLSearchParams(url.searchParams);
  short.set("limit", "1");
  let response = await queryOthers(context, call, `${url.pathname}${url.search}`);
  if (response?.status === TOO_LARGE)
    response = await queryOthers(context, call, `${url.pathname}?${short.toString()}`);
  return response?.status === 200 ? call.respond.bytes(response.body, { type: "application/json" }) : undefined;
}

/** The first response of a server that has the snapshot. */
async function queryOthers(context: Context, call: Call, path: string): Promise<ForwardedResponse | undefined> {
  const { core, self } = context.replica.status();
  const others = [...core.membership.members.keys()].filter((one) => one !== self);
  const responses = others.map(async (server) => {
    const response = await askServer(context, call, { server, path });
    if (response?.status === 200 || response?.status === TOO_LARGE) return response;
    throw new Error("This server does not have the snapshot");
  });
  return Promise.any(responses).catch(() => undefined);
}
