import {
  ConsulAccess,
  hasLostToken,
  otherName,
  type Caller,
  type Permissions,
  type ServerContext,
} from "../../../app/index.ts";
import type { QueryRow } from "../../../fsm/index.ts";
import { nameList, type AttentionView, type ListedItem } from "./attention-item.ts";
import { queryList } from "./query-names.ts";

const WARNING = { level: "warning", subject: {}, since: null, ends: null } as const;

/** Adds the problems of prepared queries: a failover target without a link, or a lost token. The overall status stays. */
export function withQueryItems(context: ServerContext, caller: Caller, view: AttentionView): AttentionView {
  const queries = [...context.replica.fsm.queries.list()];
  const unlinked = queries.filter((query) => unlinkedTargets(context, query).length > 0);
  const denied = queries.filter((query) => hasLostToken(context, query));
  if (unlinked.length === 0 && denied.length === 0) return view;
  // As a question about the cluster, it is also decided without a leader.
  const permissions = new ConsulAccess(context, caller).permissions({ resource: "query", level: "read", name: "" });
  const items = [...view.items];
  if (unlinked.length > 0) items.push(unlinkedItem(context, unlinked, permissions));
  if (denied.length > 0) items.push(lostTokenItem(denied, permissions));
  return { ...view, items };
}

function unlinkedTargets(context: ServerContext, { selection }: QueryRow): readonly string[] {
  return selection.datacenters.filter((target) => {
    const name = otherName(context, target);
    // A template's variable may stand for any name.
    return name !== undefined && !name.includes("${") && context.replica.fsm.datacenters.get(name)?.link === undefined;
  });
}

function unlinkedItem(context: ServerContext, queries: readonly QueryRow[], permissions: Permissions): ListedItem {
  const shown = queries.filter(({ name }) => permissions.allows({ resource: "query", level: "read", name }));
  const names = new Set(shown.flatMap((query) => unlinkedTargets(context, query)));
  const targets = shown.length === 0 ? "" : `: ${nameList([...names])}`;
  return {
    ...WARNING,
    kind: "query_target_unlinked",
    title: `Prepared queries fail over to a datacenter without a link${targets}`,
    text: `It is skipped. Link it, or correct these queries: ${queryList(queries, permissions)}.`,
    command: "konsul datacenter list",
  };
}

function lostTokenItem(queries: readonly QueryRow[], permissions: Permissions): ListedItem {
  return {
    ...WARNING,
    kind: "query_token_lost",
    title: "Prepared queries fail, because their token does not exist or has expired",
    text: `Their names do not resolve. Set another Token in these queries: ${queryList(queries, permissions)}.`,
    command: "konsul acl token list",
  };
}
