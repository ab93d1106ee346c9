import { refuseIfUntrusted, type ServerContext } from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import { eventId, positionOf } from "../event-stream.ts";
import { lastChanges } from "../insight/latest-changes.ts";
import { KINDS } from "../past/list-changes.ts";
import { pastChanges } from "../past/past-changes.ts";
import { HISTORY_FAILURES, POINT_IN_TIME } from "../past/time-parameter.ts";
import { timeFields } from "../past/versions.ts";
import { ANY_TOKEN } from "../permissions.ts";
import type { Query } from "../query.ts";
import { READABLE } from "../readable.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { CHANGES } from "../schemas/changes.ts";

const LIMIT = { default: 200, max: 1000 };

export function changesRoute(router: Router): void {
  router.get("/changes", changes, {
    needs: ANY_TOKEN,
    summary: "Lists the changes that the token may read, or compares two points in time",
    query: [
      parameter("after", "string", "only changes after the one with this ID"),
      parameter("filter", "string", "only names that contain this text, case-insensitive"),
      parameter("limit", "integer", `at most this many; ${LIMIT.default} by default, up to ${LIMIT.max}`),
      parameter("since", "string", `after this point in time: ${POINT_IN_TIME}`),
      parameter("until", "string", `up to this point in time: ${POINT_IN_TIME}`),
      parameter("kind", "string", `the kind of object: ${[...KINDS.keys()].join(", ")}; keys by default`),
      parameter("prefix", "string", "only keys with this prefix"),
      parameter("by", "string", "only changes by the token with this accessor ID"),
      parameter(
        "differences",
        "boolean",
        "compares `since` with `until`: each key that differs once, with both values",
      ),
      parameter(
        "brief",
        "boolean",
        "with `differences`: the first changed line and the last author instead of the values",
      ),
      parameter("counts", "boolean", "only the number of changes by kind, for every ten minutes after `since`"),
      parameter(
        "outages",
        "boolean",
        "the outages between since and until, newest first: by service in outages, and by cause in incidents",
      ),
      parameter("with_changes", "boolean", "with outages: the changes of keys before and during each incident"),
      parameter(
        "service",
        "string",
        "with outages: only those of this service; otherwise the changes, with diffs, of keys that contain its name or are of its team",
      ),
      READABLE,
      parameter("from", "string", "with `differences`: the `next` of the previous page"),
    ],
    responses: { 200: CHANGES, ...HISTORY_FAILURES },
  });
}

const HISTORY_PARAMETERS = [
  "since",
  "until",
  "prefix",
  "by",
  "kind",
  "differences",
  "outages",
  "counts",
  "service",
  "with_changes",
];

async function changes(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const { caller, respond } = call;
  caller.requireTokenOrAnonymousRules();
  refuseIfUntrusted(context.replica);
  if (HISTORY_PARAMETERS.some((name) => query.has(name))) return respond.json(await pastChanges(context, call, query));
  const id = query.raw("after");
  const { lineage } = context.replica.freshness();
  const position = id === undefined ? undefined : positionOf("after", id, lineage);
  const after = position === undefined ? undefined : { sub: Infinity, ...position };
  const limit = query.integer("limit", { min: 1, max: LIMIT.max }) ?? LIMIT.default;
  const filter = query.raw("filter")?.toLowerCase() ?? "";
  const found = await lastChanges(context, {
    after,
    limit,
    gate: caller.gate,
    isWanted: (name) => name.toLowerCase().includes(filter),
    mayRead: (resource, name) => caller.may({ resource, capability: "read", scope: { exact: name } }),
  });
  return respond.json({
    changes: found.changes.map(({ index, sub, kind, name, text, ...when }) => ({
      id: eventId({ index, sub }, lineage),
      ...timeFields(when),
      kind,
      name,
      text,
    })),
    // An ID from another cluster says nothing about what the client has seen.
    is_complete: found.isComplete && (id === undefined || position !== undefined),
  });
}
