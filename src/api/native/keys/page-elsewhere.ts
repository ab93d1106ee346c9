import { forwarded, type Context } from "../../../app/index.ts";
import type { ForwardedAnswer } from "../../../cluster/index.ts";
import type { Call } from "../route.ts";

/** The answer is larger than one server hands to another. */
const TOO_LARGE = 504;

/**
 * The page of a moment that another server keeps, as JSON. Behind a load balancer, each page is asked of the next
 * server. Undefined: no server knows the moment.
 */
export async function pageElsewhere(deps: Context, { request, url }: Call): Promise<Uint8Array | undefined> {
  const short = new URLSearchParams(url.searchParams);
  short.set("limit", "1");
  let answer = await askOthers(deps, request, `${url.pathname}${url.search}`);
  if (answer?.status === TOO_LARGE) answer = await askOthers(deps, request, `${url.pathname}?${short.toString()}`);
  return answer?.status === 200 ? answer.body : undefined;
}

/** The first answer of a server that knows the moment. */
async function askOthers(deps: Context, request: Request, path: string): Promise<ForwardedAnswer | undefined> {
  const { askLeader, askServer, replica } = deps;
  // Without a way to the leader, the request comes from another server, which asks all others itself.
  if (askLeader === undefined || askServer === undefined) return undefined;
  const { core, self } = replica.status();
  const others = [...core.membership.members.keys()].filter((one) => one !== self);
  const answers = others.map(async (server) => {
    const outcome = await askServer(server, forwarded(request, path));
    if (outcome.kind === "answer" && [200, TOO_LARGE].includes(outcome.answer.status)) return outcome.answer;
    throw new Error("This server does not know the moment");
  });
  return Promise.any(answers).catch(() => undefined);
}
