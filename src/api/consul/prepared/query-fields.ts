import { tokenDetail } from "../../../acl/index.ts";
import { hashSecret } from "../../../app/index.ts";
import type { AclQueries, QueryRow } from "../../../fsm/index.ts";
import { HIDDEN, TEMPLATE_TYPE } from "./query-body.ts";

type Json = Readonly<Record<string, unknown>>;

/** `acl`: for a caller that may see the secrets of tokens. */
export function queryFields(query: QueryRow, acl: AclQueries | undefined): Json {
  const { selection } = query;
  const template = query.template ?? query.untypedTemplate;
  const { datacenters, hasTargets } = selection;
  return {
    ID: query.id,
    Name: query.name,
    Session: query.session,
    Token: tokenOf(query, acl),
    Template: {
      Type: query.template === undefined ? "" : TEMPLATE_TYPE,
      Regexp: template?.pattern ?? "",
      RemoveEmptyTags: template?.removesEmptyTags ?? false,
    },
    Service: {
      Service: selection.service,
      SamenessGroup: "",
      Failover: {
        NearestN: selection.nearestCount,
        Datacenters: hasTargets ? null : orNull(datacenters),
        Targets: hasTargets ? datacenters.map((Datacenter) => ({ Peer: "", Datacenter })) : null,
      },
      OnlyPassing: selection.isOnlyPassing,
      IgnoreCheckIDs: orNull(selection.ignoredChecks),
      Near: selection.near,
      Tags: orNull(selection.tags),
      NodeMeta: orNull(selection.nodeMeta) && Object.fromEntries(selection.nodeMeta),
      ServiceMeta: orNull(selection.serviceMeta) && Object.fromEntries(selection.serviceMeta),
      Connect: false,
      Peer: "",
    },
    DNS: { TTL: query.ttl },
    CreateIndex: query.createIndex,
    ModifyIndex: query.modifyIndex,
  };
}

/** A query stores only the hash, so the secret is known only if Consul's API has stored it with the token. */
function tokenOf({ secretHash }: QueryRow, acl: AclQueries | undefined): string {
  if (secretHash === "") return "";
  if (acl === undefined) return HIDDEN;
  if (secretHash === hashSecret("anonymous")) return "anonymous";
  const accessor = acl.identify(secretHash)?.accessor;
  const secret = accessor === undefined ? "" : (tokenDetail(acl, accessor)?.secret ?? "");
  return secret === "" ? HIDDEN : secret;
}

function orNull<Item>(items: readonly Item[]): readonly Item[] | null {
  return items.length === 0 ? null : items;
}
