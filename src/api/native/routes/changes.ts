import { refuseIfUntrusted, type ServerContext } from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import { eventId, positionOf } from "../event-id.ts";
import { lastChanges } from "../insight/latest-changes.ts";
import { KINDS } from "../past/every-change.ts";
import { pastChanges } from "../past/past-changes.ts";
import { MOMENT } from "../past/time-parameter.ts";
import { timeFields } from "../past/versions.ts";
import type { Query } from "../query.ts";
import { ANY_TOKEN } from "../rights.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";

const LIMIT = { usual: 200, max: 1000 };

export function changesRoute(router: Router): void {
  router.get("/changes", changes, {
    needs: ANY_TOKEN,
    summary: "The last changes of keys, locks and services that the token may read, newest first",
    query: [
      parameter("after", "string", "only changes after the one with this id"),
      parameter("filter", "string", "only names that contain this text; letter case does not count"),
      parameter("limit", "integer", `at most so many; ${LIMIT.usual} by default, up to ${LIMIT.max}`),
      parameter("since", "string", `behind this moment: ${MOMENT}`),
      parameter("until", "string", `up to this moment: ${MOMENT}`),
      parameter("kind", "string", `with a moment: ${[...KINDS.keys()].join(", ")}; keys by default`),
      parameter("prefix", "string", "only keys that start with it"),
      parameter("by", "string", "only what was written with the token of this accessor id"),
      parameter("differences", "boolean", "what differs between the two moments: each key once, with both values"),
      parameter(
        "brief",
        "boolean",
        "with differences: the first line that differs, who changed the key last, and when",
      ),
      parameter("counts", "boolean", "only how many changes of each kind there were, for every ten minutes since then"),
      parameter(
        "outages",
        "boolean",
        "the outages between since and until, newest first: by service in outages, and by cause in incidents",
      ),
      parameter("with_changes", "boolean", "with outages: the changes of keys before and during each incident"),
      parameter(
        "service",
        "string",
        "with outages: only those of this service; otherwise the changes, with diffs, of keys whose name contains it",
      ),
      parameter("from", "string", "with differences: the next of the page before"),
    ],
    responses: {
      200: { description: "the changes" },
      410: "that is forgotten",
    },
  });
}

const OF_THE_PAST = [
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
  caller.refuseNobody();
  refuseIfUntrusted(context.replica);
  if (OF_THE_PAST.some((name) => query.has(name))) return respond.json(await pastChanges(context, call, query));
  const id = query.raw("after");
  const { lineage } = context.replica.freshness();
  const place = id === undefined ? undefined : positionOf("after", id, lineage);
  const after = place === undefined ? undefined : { sub: Infinity, ...place };
  const limit = query.integer("limit", { min: 1, max: LIMIT.max }) ?? LIMIT.usual;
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
    // After a change of another cluster, everything is new.
    is_complete: found.isComplete && (id === undefined || place !== undefined),
  });
}
