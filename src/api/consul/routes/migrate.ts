import { permissionsForService } from "../../../acl/index.ts";
import { unexpectedResult } from "../../../app/index.ts";
import { checkDefinition, checkInput, type CheckInput } from "../../../fsm/index.ts";
import { readFields } from "../body.ts";
import { badRequest } from "../consul-error.ts";
import { rejectUnrunnableChecks } from "../registry/check-fields.ts";
import { readServices } from "../registry/read-service.ts";
import { json, type Reply } from "../reply.ts";
import type { Route, ServerCall } from "../route.ts";
import { write } from "../writes.ts";

export const MIGRATE_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "catalog/copy",
    needs: "checked-by-handler",
    summary:
      "Not in Consul: registers a migrated copy of a service, which its real registration replaces; false if that exists",
    body: {
      json: "Service, as for agent/service/register; its Node and ServiceID in the source; optionally Maintenance, a reason, and Replaces, the Node and ModifyIndex of an earlier copy",
    },
    handle: copy,
  },
];

async function copy(call: ServerCall): Promise<Reply> {
  const { replica } = call.context;
  const fields = await readFields(call.request);
  fields.rejectUnknown("Node ServiceID Service Maintenance Replaces");
  const source = { node: fields.text("Node"), id: fields.text("ServiceID") };
  const [given, replaces] = [fields.object("Service"), fields.object("Replaces")];
  replaces?.allowOnly("Node ModifyIndex");
  const [read] = given === undefined ? [] : readServices(given);
  if (read === undefined || source.node === "" || source.id === "")
    throw badRequest("Must provide Node, ServiceID and Service");
  const { service } = read;
  const index = replaces?.index("ModifyIndex") ?? 0;
  // An index that matches proves that the service has an instance there, so its token needs no node permission.
  const node = (index === 0 ? undefined : replaces?.text("Node")) ?? call.context.ownNodeName();
  for (const permission of permissionsForService(replica.fsm.registry, node, service))
    call.access.authorize(permission);
  if (replica.fsm.registry.node(node)?.kind === "machine") throw badRequest(`A client agent manages the node ${node}`);
  rejectUnrunnableChecks(call, read.checks);
  const maintenance = fields.has("Maintenance") ? [maintenanceCheck(service.id, fields.text("Maintenance"))] : [];
  const checks = [...read.checks, ...maintenance];
  const result = await write(call, { kind: "registry-copy", node, source, index, service, checks });
  if (result.kind !== "registry-copied") throw unexpectedResult(result);
  return json(result.isCopied);
}

function maintenanceCheck(serviceId: string, notes: string): CheckInput {
  const fields = { name: "Service Maintenance Mode", type: "maintenance", status: "critical" } as const;
  return checkInput(`_service_maintenance:${serviceId}`, {
    ...fields,
    serviceId,
    notes,
    definition: checkDefinition({}),
  });
}
