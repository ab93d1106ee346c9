import { ApiError, badRequest, MAINTENANCE, readFailure, write, type Context } from "../../../app/index.ts";
import { checkInput, nodeInput, registration } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { decodeName } from "../keys/key-path.ts";
import { INSTANCE } from "../parameters.ts";
import type { Query } from "../query.ts";
import { onNamed } from "../rights.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { MAINTENANCE_SET } from "../schemas/services.ts";

export function maintenanceRoute(router: Router): void {
  router.put("/services/:name/maintenance", maintain, {
    needs: onNamed("service", "register"),
    atClient: "local-or-server",
    summary: "Enables or disables maintenance mode, in which an instance is not passing",
    name: "name of the service",
    query: [
      INSTANCE,
      parameter("enable", "boolean", "true: out; false: back in"),
      parameter("reason", "string", "for people"),
    ],
    responses: { 200: MAINTENANCE_SET, 404: "the instance does not exist", ...WRITE_FAILURES },
  });
}

async function maintain(context: Context, call: Call, query: Query): Promise<Response> {
  const name = decodeName(call.rawName);
  const id = query.raw("id") ?? name;
  if (!query.has("enable")) throw badRequest("enable", "must be true or false");
  const { registry } = context.replica.fsm;
  if (registry.instance(name, id) === undefined) {
    // It may be so new that this follower has not heard of it.
    const failure = await context.replica.prepareRead({ isConsistent: true });
    if (failure !== undefined) throw readFailure(failure);
  }
  const placed = registry.instance(name, id);
  const gone = new ApiError("not_found", `There is no instance ${id} of ${name}`, { fields: { name, id } });
  if (placed === undefined) throw gone;
  const isOut = query.flag("enable");
  const serviceId = placed.instance.id;
  const [node, checkId] = [placed.node.name, `${MAINTENANCE}${serviceId}`];
  const check = checkInput(checkId, {
    name: "Service Maintenance Mode",
    serviceId,
    notes: query.raw("reason") ?? "",
    type: "maintenance",
    status: "critical",
  });
  const result = await write(
    context,
    call,
    isOut
      ? registration(nodeInput(node, { kind: "derived" }), { checks: [check], skipNodeUpdate: true })
      : { kind: "registry-deregister", node, checkId },
  );
  if (result.kind === "registry-no-service") throw gone;
  return call.respond.json({ message: isOut ? "Out for maintenance" : "Back in", name, id });
}
