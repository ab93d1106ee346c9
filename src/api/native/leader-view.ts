import { fieldsIn, forwarded, refuseIfUntrusted, type Context } from "../../app/index.ts";
import type { MemberKey } from "../../base/index.ts";
import type { ForwardOutcome } from "../../cluster/index.ts";
import type { Call, Handle } from "./route.ts";

/** Longest wait for the leader. An operator needs a quick answer when the cluster is in trouble. */
const PATIENCE_MS = 500;

type Fields = Readonly<Record<string, unknown>>;

/** A handler that answers with the leader's view. If no leader can be asked, it gives this node's own, as partial. */
export function asLeaderSees(view: (deps: Context, call: Call) => Fields | Promise<Fields>): Handle {
  return async (deps, call) => {
    const seen = await leaderView(deps, call);
    if (seen !== undefined) return call.respond.json(seen);
    const isLeading = deps.replica.status().core.role === "leader";
    return call.respond.json({ ...(await view(deps, call)), ...(isLeading ? {} : { partial: true }) });
  };
}

/**
 * Asks the leader the same question, because only the leader hears from all members. Undefined: this node leads, no
 * leader is known, or the leader does not answer in time. The caller then answers with this node's own view and marks
 * it as partial.
 *
 * @throws ApiError if this node was removed from the cluster: its own view is an old one
 */
export async function leaderView(deps: Context, { request, url }: Call): Promise<Fields | undefined> {
  const { askLeader } = deps;
  const { role } = deps.replica.status().core;
  if (askLeader === undefined || role === "leader") return undefined;
  const seen = await answerInTime(deps, askLeader(forwarded(request, url.pathname)));
  if (seen === undefined && role === "removed") refuseIfUntrusted(deps.replica);
  // It leads no more.
  return seen?.["partial"] === true ? undefined : seen;
}

/** The answer of another server about itself. Undefined: it does not answer in time, or is too old to know. */
export async function serverView(
  deps: Context,
  server: MemberKey,
  { request, path }: { readonly request: Request; readonly path: string },
): Promise<Fields | undefined> {
  return answerInTime(deps, deps.askServer?.(server, forwarded(request, path)));
}

async function answerInTime(
  { clock }: Pick<Context, "clock">,
  asked: Promise<ForwardOutcome> | undefined,
): Promise<Fields | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = clock.at(clock.now() + PATIENCE_MS, () => late.resolve(undefined));
  const outcome = await Promise.race([asked, late.promise]);
  timer.cancel();
  if (outcome?.kind !== "answer" || outcome.answer.status !== 200) return undefined;
  return fieldsIn(outcome.answer);
}
