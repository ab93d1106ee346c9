import {
  ApiError,
  badRequest,
  catchUp,
  drainCommand,
  instanceWithId,
  isServer,
  localNode,
  mayLag,
  readFailure,
  undrainCommands,
  write,
  type Context,
} from "../../../app/index.ts";
import type { RegistryQueries } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { decodeName } from "../keys/key-path.ts";
import { INSTANCE } from "../parameters.ts";
import type { Query } from "../query.ts";
import { onNamed } from "../permissions.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { MAINTENANCE_SET } from "../schemas/services.ts";
import { ID_IN_QUERY } from "../services/instance-address.ts";

const LISTED_IDS_MAX = 10;

export function maintenanceRoute(router: Router): void {
  router.put("/services/:name/maintenance", setMaintenance, {
    needs: onNamed("service", "register"),
    atClient: "local-or-server",
    instanceAddress: ID_IN_QUERY,
    summary: "Enables or disables maintenance mode, in which an instance is not passing",
    name: "the name of the service",
    query: [
      INSTANCE,
      parameter("enable", "boolean", "required: `true` enables maintenance mode, `false` disables it"),
      parameter("reason", "string", "a note for operators"),
    ],
    responses: {
      200: MAINTENANCE_SET,
      404: "the instance does not exist",
      ...WRITE_FAILURES,
      409: `several hosts use the default ID, another instance on the node has the ID of the check, ${WRITE_FAILURES[409]}`,
    },
  });
}

async function setMaintenance(context: Context, call: Call<typeof MAINTENANCE_SET>, query: Query): Promise<Response> {
  const name = decodeName(call.rawName);
  const id = query.raw("id") ?? name;
  if (!query.has("enable")) throw badRequest("enable", "must be true or false");
  const { registry } = context.replica.fsm;
  if (instanceWithId(registry, name, id) === undefined) {
    // A follower may not have applied a recent registration yet.
    const failure = await context.replica.prepareRead({ isConsistent: true });
    if (failure !== undefined) throw readFailure(failure);
  } else if (mayLag(context)) await catchUp(context);
  const placed = instanceWithId(registry, name, id);
  const notFound = new ApiError("not_found", `There is no instance ${id} of ${name}`, { fields: { name, id } });
  if (placed === undefined) throw notFound;
  if (!query.has("id") && isServer(context) && placed.node.name !== localNode(context, call))
    rejectSharedId(registry, name);
  const isEnabled = query.flag("enable");
  const node = placed.node.name;
  const commands = isEnabled
    ? [drainCommand(registry, placed, query.raw("reason") ?? "")]
    : undrainCommands(registry, placed);
  for (const command of commands)
    if ((await write(context, call, command)).kind === "registry-no-service") throw notFound;
  const message = isEnabled ? "Maintenance mode enabled" : "Maintenance mode disabled";
  return call.respond.json({ message, name, id, node });
}

/** If several hosts use the default ID, it would mean whichever registered first. @throws ApiError */
function rejectSharedId(registry: RegistryQueries, name: string): void {
  const ids = registry
    .instancesOf(name)
    .filter(({ instance }) => instance.instance === name || instance.instance.startsWith(`${name}@`))
    .map(({ node }) => `${name}@${node.name}`);
  if (ids.length < 2) return;
  const listed = `${ids.slice(0, LISTED_IDS_MAX).join(", ")}${ids.length > LISTED_IDS_MAX ? " and others" : ""}`;
  const message = `Several hosts have an instance ${name}, and nothing was changed. Name one by its ID: ${listed}`;
  throw new ApiError("conflict", message, { fields: { name, id: name } });
}
