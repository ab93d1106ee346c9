import { askServer, canForward, type Context } from "../../../app/index.ts";
import type { ForwardedResponse } from "../../../cluster/index.ts";
import type { Call } from "../route.ts";

/** The answer is larger than one server hands to another. */
const TOO_LARGE = 504;

/**
 * The page of a moment that another server keeps, as JSON. Behind a load balancer, each page is asked of the next
 * server. Undefined: no server knows the moment.
 */
export async function pageElsewhere(context: Context, call: Call): Promise<Uint8Array | undefined> {
  // A peer queries all servers itself.
  if (!canForward(context, call)) return undefined;
  const { url } = call;
  const short = new URLSearchParams(url.searchParams);
  short.set("limit", "1");
  let answer = await askOthers(context, call, `${url.pathname}${url.search}`);
  if (answer?.status === TOO_LARGE) answer = await askOthers(context, call, `${url.pathname}?${short.toString()}`);
  return answer?.status === 200 ? answer.body : undefined;
}

/** The first answer of a server that knows the moment. */
async function askOthers(context: Context, call: Call, path: string): Promise<ForwardedResponse | undefined> {
  const { core, self } = context.replica.status();
  const others = [...core.membership.members.keys()].filter((one) => one !== self);
  const answers = others.map(async (server) => {
    const response = await askServer(context, call, { server, path });
    if (response?.status === 200 || response?.status === TOO_LARGE) return response;
    throw new Error("This server does not know the moment");
  });
  return Promise.any(answers).catch(() => undefined);
}
