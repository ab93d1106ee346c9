import {
  ApiError,
  ConsulAccess,
  LINK_PATH,
  list,
  object,
  text,
  withoutIdempotency,
  write,
  type LinkCall,
  type OwnRoute,
  type Schema,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { LINK_LIMITS } from "../../../fsm/index.ts";
import { parameter, parseJson, readBytes } from "../../http/index.ts";
import { fieldsOf, readFields } from "../bodies/body.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { DATACENTERS_PATH, datacenterViews, ownDatacenterViews } from "../insight/datacenter-view.ts";
import { queryList } from "../insight/query-names.ts";
import { decodeName } from "../keys/key-path.ts";
import { ACL_ADMIN, CLUSTER_READ } from "../permissions.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { DATACENTER_LIST, INVITED, LINKED, UNLINKED } from "../schemas/datacenters.ts";

const BODY_BYTES_MAX = 256 * 1024;
const NAME = "the other datacenter's name";
const { 503: NOT_WRITTEN, 504: UNKNOWN } = WRITE_FAILURES;

const OWN_ROUTE = {
  addresses: list<string>({ type: "string" }, ["https://konsul.east.example.com:8888"], {
    maxItems: LINK_LIMITS.addressesMax,
    description: "where the other datacenter reaches this cluster's API; default: the servers' current addresses",
  }),
  ca: text("system", {
    description: "the CAs that verify these addresses, as PEM, or `system`; default: the CA of the API's certificate",
  }),
};
const INVITE_BODY = object(OWN_ROUTE);
const LINK_BODY = object(
  {
    invitation: text("konsul-invitation-1.…", { description: "as the other datacenter has created it" }),
    ...OWN_ROUTE,
  },
  { required: ["invitation"] },
);

/** Links to other datacenters. */
export function datacenterRoutes(router: Router): void {
  router
    .get(DATACENTERS_PATH, listDatacenters, {
      needs: CLUSTER_READ,
      withOtherDatacenter: "refused",
      summary: "Lists the linked and invited datacenters",
      query: [parameter("own", "boolean", "only this server's local view")],
      responses: { 200: DATACENTER_LIST },
    })
    .post(`${DATACENTERS_PATH}/:name/invitation`, invite, {
      needs: ACL_ADMIN,
      withOtherDatacenter: "refused",
      summary: "Creates an invitation, with which another datacenter links to this one",
      name: NAME,
      body: jsonBody(INVITE_BODY, { required: false }),
      responses: { 200: INVITED, 409: "this cluster cannot be linked", 503: NOT_WRITTEN, 504: UNKNOWN },
    })
    .post(DATACENTERS_PATH, link, {
      needs: ACL_ADMIN,
      withOtherDatacenter: "refused",
      summary: "Redeems an invitation, which links both datacenters",
      body: jsonBody(LINK_BODY),
      responses: { 200: LINKED, 409: "the link was refused, and nothing was changed", 503: NOT_WRITTEN, 504: UNKNOWN },
    })
    .delete(`${DATACENTERS_PATH}/:name`, unlink, {
      needs: ACL_ADMIN,
      withOtherDatacenter: "refused",
      summary: "Ends a link in both directions, or withdraws an invitation",
      name: NAME,
      responses: {
        200: UNLINKED,
        404: "there is no such link or invitation",
        503: NOT_WRITTEN,
        504: UNKNOWN,
      },
    })
    // Only servers of other datacenters call these two. Later releases may send more fields.
    .get(LINK_PATH, answerPoll, {
      needs: "open",
      isHidden: true,
      withOtherDatacenter: "refused",
      takesLinkToken: true,
      isPolled: true,
      isUnlimited: true,
      summary: "Tells a linked datacenter this cluster's addresses and CAs",
      responses: { 200: {} },
    })
    .post(LINK_PATH, redeem, {
      needs: "open",
      isHidden: true,
      withOtherDatacenter: "refused",
      summary: "Completes the inviter's half of a link",
      body: { required: true, content: { "application/json": { schema: {} } } },
      responses: { 200: {} },
    });
}

async function listDatacenters(
  context: ServerContext,
  call: Call<typeof DATACENTER_LIST>,
  query: Query,
): Promise<Response> {
  const datacenters = query.flag("own") ? ownDatacenterViews(context) : await datacenterViews(context, call);
  return call.respond.json({ datacenter: context.datacenter, datacenters });
}

async function invite(context: ServerContext, call: Call<typeof INVITED>): Promise<Response> {
  const bytes = await readBytes(call.request, BODY_BYTES_MAX);
  const name = nameOf(call);
  const terms = { name, ...ownRouteIn(bytes.length === 0 ? {} : fieldsOf(bytes, INVITE_BODY)) };
  const { invitation, expiresAt, warnings } = await context.linking().invite(context, linkCall(context, call), terms);
  return call.respond.json({ name, invitation, expires_at: new Date(expiresAt).toISOString(), warnings });
}

async function link(context: ServerContext, call: Call<typeof LINKED>): Promise<Response> {
  const fields = await readFields(call.request, LINK_BODY, BODY_BYTES_MAX);
  const { invitation } = fields;
  const linked = await context.linking().link(context, linkCall(context, call), { invitation, ...ownRouteIn(fields) });
  return call.respond.json({ message: `Linked with ${linked.name}`, ...linked });
}

async function unlink(context: ServerContext, call: Call<typeof UNLINKED>): Promise<Response> {
  const name = nameOf(call);
  const warnings = failoverWarnings(context, call, name);
  if (Buffer.byteLength(name) > 64 || !(await linkCall(context, call).write({ kind: "datacenter-unlink", name })))
    throw new ApiError("not_found", `No datacenter named ${name} is linked or invited`);
  return call.respond.json({ message: `Unlinked ${name}`, name, warnings });
}

function failoverWarnings(context: ServerContext, { caller }: Call, name: string): readonly string[] {
  const { queries, datacenters } = context.replica.fsm;
  const using = [...queries.list()].filter(
    ({ selection }) => selection.nearestCount > 0 || selection.datacenters.some((one) => one.toLowerCase() === name),
  );
  if (using.length === 0 || datacenters.get(name)?.link === undefined) return [];
  const names = queryList(using, new ConsulAccess(context, caller).permissions());
  return [`These prepared queries no longer fail over to ${name}: ${names}`];
}

async function answerPoll(context: ServerContext, { request, respond }: Call<Schema>): Promise<Response> {
  return respond.json(await context.linking().answerPoll(context, request.headers));
}

async function redeem(context: ServerContext, call: Call<Schema>): Promise<Response> {
  const body = parseJson(await readBytes(call.request, BODY_BYTES_MAX));
  return call.respond.json(await context.linking().redeem(context, linkCall(context, call), body));
}

/** A follower never redirects, since the request may already have had an effect in the other datacenter. */
function linkCall(context: ServerContext, call: Call): LinkCall {
  return {
    confirm: () => call.caller.confirm(),
    write: async (command, more) => {
      const options = { ...withoutIdempotency(context, { ...call, ...more }), forwards: true };
      return (await write(context, call, command, options)).kind === "datacenter-changed";
    },
  };
}

function ownRouteIn({ addresses = [], ca }: ValueOf<typeof INVITE_BODY>): OwnRoute {
  return { addresses, ca };
}

function nameOf({ rawName }: Call): string {
  return decodeName(rawName).toLowerCase();
}
