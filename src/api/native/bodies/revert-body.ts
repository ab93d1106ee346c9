import { badRequest, object, text, type ApiRequest } from "../../../app/index.ts";
import { parseIndexRuns, type IndexRun } from "../../../base/index.ts";
import { readBytes } from "../../http/index.ts";
import type { Query } from "../query.ts";
import { fieldsOf, hasNoContent } from "./body.ts";

/** A move of a million keys beside a busy writer needs a quarter of it. A follower can still forward such a body. */
const BODY_BYTES_MAX = 2 * 1024 * 1024;

export const REVERT_BODY = object({
  only: text("12-15,17", {
    description:
      "like `?only=`, for a list that is too long for a URL; up to 2 MiB. Also send an empty `?only=`, so that a server before 2.0.0, which ignores the body, rejects the request",
  }),
});

/** The writes that a revert is limited to, from its query or its body. Undefined: all. @throws ApiError */
export async function readOnlyRuns(request: ApiRequest, query: Query): Promise<readonly IndexRun[] | undefined> {
  const bytes = await readBytes(request, BODY_BYTES_MAX);
  const inBody = hasNoContent(bytes) ? undefined : fieldsOf(bytes, REVERT_BODY).only;
  if (inBody !== undefined && (query.raw("only") ?? "") !== "")
    throw badRequest("only", "must be in the query or the body, not both");
  const listed = inBody ?? query.raw("only");
  if (listed === undefined) return undefined;
  const runs = parseIndexRuns(listed);
  if (runs === undefined) throw badRequest("only", "must be ascending indexes, such as 12-15,17");
  return runs;
}
