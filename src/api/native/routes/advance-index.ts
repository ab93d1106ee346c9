import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { ApiError, badRequest, write, type Context } from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { INDEX_ADVANCED } from "../schemas/cluster.ts";

/** Far below 2^53, up to which indexes are exact. */
const INDEX_MAX = 2 ** 47;

export function advanceIndexRoute(router: Router): void {
  router.post("/cluster/advance-index", advanceIndex, {
    needs: CLUSTER_ADMIN,
    summary: "Raises the index, which is etcd's revision, and compacts the revisions below it; it cannot be lowered",
    query: [parameter("to", "integer", "the lowest index from now on, at most 2^47 (required)")],
    responses: {
      200: INDEX_ADVANCED,
      ...WRITE_FAILURES,
      409: "a restore is running",
    },
  });
}

async function advanceIndex(context: Context, call: Call<typeof INDEX_ADVANCED>, query: Query): Promise<Response> {
  const to = query.integer("to", { min: 1, max: INDEX_MAX });
  if (to === undefined) throw badRequest("to", "is required");
  const { kind, modifyIndex } = await write(context, call, { kind: "settings-advance-index", to });
  if (kind === "settings-stale")
    throw new ApiError("conflict", "The index was not raised, because a restore is running");
  return call.respond.json({ message: "Advanced", modify_index: modifyIndex });
}
