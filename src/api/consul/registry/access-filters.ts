import type { LocatedInstance } from "../../../fsm/index.ts";
import type { Call } from "../route.ts";

/** Whether an instance matches the `tag` and `node-meta` parameters, which may both be repeated. Tags match in any case. */
export function instanceMatcher(call: Call): (placed: LocatedInstance) => boolean {
  const tags = call.query.all("tag").flatMap((tag) => (tag === "" ? [] : [tag.toLowerCase()]));
  if (tags.length === 0 && !call.query.has("node-meta")) return () => true;
  const hasMeta = nodeMetaMatcher(call);
  return ({ instance, node }) =>
    tags.every((tag) => instance.tags.some((own) => own.toLowerCase() === tag)) && hasMeta(node.meta);
}

/** Whether a node has all of the `node-meta` pairs. */
export function nodeMetaMatcher({ query }: Call): (meta: readonly (readonly [string, string])[]) => boolean {
  const pairs = query.all("node-meta").map((text) => {
    const at = text.indexOf(":");
    return at === -1 ? ([text, ""] as const) : ([text.slice(0, at), text.slice(at + 1)] as const);
  });
  if (pairs.length === 0) return () => true;
  return (meta) => pairs.every(([name, value]) => meta.some(([key, text]) => key === name && text === value));
}
