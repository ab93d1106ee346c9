import { SERVICE_MAINTENANCE, type Command } from "../fsm/index.ts";
import { catchUp, mayLag } from "./catch-up.ts";
import type { Context } from "./context.ts";
import { ApiError } from "./errors.ts";

/**
 * Rejects a command that seems to need the check ID of another owner on its node, unless this server has only not
 * applied the write that freed the ID. @throws ApiError
 */
export async function rejectCheckCollision(context: Context, command: Command): Promise<void> {
  if (mayLag(context)) await catchUp(context);
  const collision = context.replica.fsm.registry.checkCollisionOf(command);
  if (collision === undefined) return;
  const { node, id, service, instance } = collision;
  const owner = service === "" ? "the node itself" : `the instance ${instance} of ${service}`;
  const remedy = id.startsWith(SERVICE_MAINTENANCE) ? "End that maintenance first" : "Choose another ID or check name";
  const message = `On the node ${node}, the check ID ${id} belongs to ${owner}, and nothing was changed. ${remedy}`;
  throw new ApiError("conflict", message, { fields: { reason: "check_taken" } });
}
