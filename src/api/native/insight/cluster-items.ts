import { findProblems, textFor, type Caller, type Reader, type ServerContext } from "../../../app/index.ts";
import type { AttentionItem } from "./attention-item.ts";

/** The problems of the servers: those that this server finds, and those that the others announce. */
export function clusterItems(context: ServerContext, reader?: Reader): readonly AttentionItem[] {
  const all = [
    ...findProblems(context).filter(({ type }) => type.isHeadline !== true),
    ...context.problems.announced(),
  ];
  // A server's lag is listed once, and not at all beside its cause.
  const isExplained = (server: string | undefined, at: number): boolean =>
    all
      .slice(0, at)
      .some((one) => one.server === server && (one.type.costsVoter === true || one.type.kind === "server_behind"));
  // An announcement of low space outlasts its end by some seconds.
  const full = new Set(all.filter(({ type }) => type.kind === "disk_full").map(({ server }) => server));
  return all
    .map((problem) => Object.assign({}, problem, { text: textFor(problem, reader) }))
    .filter(({ type, server }, at) => type.kind !== "server_behind" || !isExplained(server, at))
    .filter(({ type, server }) => type.kind !== "disk_space" || !full.has(server))
    .map(({ type: { kind }, level, server, since, title, text, command }) => ({
      kind,
      level,
      subject: server === undefined ? {} : { server },
      since,
      title,
      text,
      command: command ?? null,
    }));
}

/** The expiry of the caller's own token, which a team must learn without a permission on the cluster or the ACLs. */
export function ownTokenItems({ insight }: ServerContext, { accessor }: Caller): readonly AttentionItem[] {
  const token = accessor === undefined ? undefined : insight.expiringTokens.find(accessor);
  if (token === undefined) return [];
  const title = `Your token expires at ${new Date(token.expiresAt).toISOString()}`;
  const text = "Requests with it are then rejected. An administrator can create a new one.";
  return [{ kind: "own_token_expiring", level: "warning", subject: {}, since: undefined, title, text, command: null }];
}
