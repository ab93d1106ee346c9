import { hashSecret, renderQuery } from "../../../app/index.ts";
import { parseNanoseconds } from "../../../base/index.ts";
import { isNamedQuery, pairsOf, type QueryDefinition, type QuerySelection } from "../../../fsm/index.ts";
import { serverError, type ConsulError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";

/** Shown in place of a token. */
export const HIDDEN = "<hidden>";
export const TEMPLATE_TYPE = "name_prefix_match";

/** The query of a request body. @throws ConsulError */
export function queryIn(body: Fields, id: string): QueryDefinition {
  body.rejectUnknown("ID Name Session Token Template Service DNS");
  const token = body.text("Token");
  const query = {
    id,
    name: body.text("Name"),
    session: body.text("Session"),
    secretHash: token === "" ? "" : hashSecret(token),
    ...templateIn(body.object("Template")),
    selection: selectionIn(body.object("Service")),
    ttl: ttlIn(body.object("DNS")),
  };
  if (!isNamedQuery(query) && query.session === "") throw invalid("Must be bound to a session");
  if (token === HIDDEN) throw invalid(`Bad Token '${HIDDEN}': send the token's secret, or no Token`);
  return query;
}

/** Compiles the template, which is too costly for a caller that is not authorized. @throws ConsulError */
export function checkTemplate(query: QueryDefinition): void {
  try {
    renderQuery(query, query.name);
  } catch (cause) {
    throw cause instanceof SyntaxError ? invalid(cause.message) : cause;
  }
}

export function invalid(reason: string): ConsulError {
  return serverError(`Invalid prepared query: ${reason}`);
}

function templateIn(fields: Fields | undefined): Pick<QueryDefinition, "template" | "untypedTemplate"> {
  if (fields === undefined || fields.isEmpty) return {};
  fields.rejectUnknown("Type Regexp RemoveEmptyTags");
  const type = fields.text("Type");
  const template = { pattern: fields.text("Regexp"), removesEmptyTags: fields.boolean("RemoveEmptyTags") };
  if (type === "") return { untypedTemplate: template };
  if (type !== TEMPLATE_TYPE) throw invalid(`Bad Template.Type '${type}': the only type is ${TEMPLATE_TYPE}`);
  return { template };
}

function selectionIn(fields: Fields | undefined): QuerySelection {
  if (fields === undefined || fields.text("Service") === "") throw invalid("Must provide a Service name to query");
  rejectLeftOut(fields, "Service");
  fields.rejectUnknown("Service Tags OnlyPassing IgnoreCheckIDs NodeMeta ServiceMeta Near Failover");
  return {
    service: fields.text("Service"),
    tags: fields.strings("Tags"),
    isOnlyPassing: fields.boolean("OnlyPassing"),
    ignoredChecks: fields.strings("IgnoreCheckIDs"),
    nodeMeta: pairsOf(fields.stringMap("NodeMeta")),
    serviceMeta: pairsOf(fields.stringMap("ServiceMeta")),
    near: fields.text("Near"),
    ...failoverIn(fields.object("Failover")),
  };
}

function failoverIn(fields: Fields | undefined): Pick<QuerySelection, "nearestCount" | "datacenters" | "hasTargets"> {
  fields?.rejectUnknown("NearestN Datacenters Targets");
  const nearestCount = fields?.number("NearestN") ?? 0;
  if (nearestCount < 0 || nearestCount >= 2 ** 32)
    throw invalid(`Bad NearestN '${nearestCount}', must be >= 0 and below 2^32`);
  const datacenters = fields?.strings("Datacenters") ?? [];
  const targets = (fields?.objects("Targets") ?? []).map((target) => {
    rejectLeftOut(target, "Targets");
    target.rejectUnknown("Datacenter");
    return target.text("Datacenter");
  });
  if (targets.length === 0) return { nearestCount, datacenters, hasTargets: false };
  if (nearestCount > 0 || datacenters.length > 0)
    throw invalid("Targets cannot be populated with NearestN or Datacenters");
  return { nearestCount, datacenters: targets, hasTargets: true };
}

function rejectLeftOut(fields: Fields, where: string): void {
  const name = ["Connect", "Peer", "SamenessGroup"].find((one) => fields.isSet(one));
  if (name !== undefined) throw invalid(`${where}.${name} is not supported: Konsul has no service mesh or peering`);
}

function ttlIn(fields: Fields | undefined): string {
  fields?.rejectUnknown("TTL");
  const ttl = fields?.text("TTL") ?? "";
  if (ttl !== "" && (parseNanoseconds(ttl) ?? -1) < 0)
    throw invalid(`Bad DNS TTL '${ttl}': use a duration such as 10s`);
  return ttl;
}
