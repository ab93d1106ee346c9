import { refuseIfUntrusted, type Schema, type ServerContext } from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import { eventId, positionOf } from "../event-stream.ts";
import { lastChanges } from "../insight/latest-changes.ts";
import { mode, withModes } from "../modes.ts";
import { NON_BLOCKING_READ } from "../parameters.ts";
import { briefDifferences, wholeDifferences } from "../past/differences.ts";
import { KINDS } from "../past/list-changes.ts";
import { changeCounts, changePage, outages, serviceChanges } from "../past/past-changes.ts";
import { HISTORY_FAILURES, POINT_IN_TIME } from "../past/time-parameter.ts";
import { timeFields } from "../past/versions.ts";
import { ANY_TOKEN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { READABLE } from "../readable.ts";
import type { Call, Handle } from "../route.ts";
import type { Router } from "../router.ts";
import {
  BRIEF_DIFFERENCES,
  CATALOG_DIFFERENCES,
  CHANGE_COUNTS,
  CHANGE_PAGE,
  KEY_DIFFERENCES,
  OUTAGES,
  RECENT_CHANGES,
  SERVICE_KEY_CHANGES,
} from "../schemas/changes.ts";
import { anyOf } from "../schemas/schema.ts";
import { PREFIX } from "./key-lists.ts";

const RECENT_COUNT = { default: 200, max: 1000 };

const AFTER = parameter("after", "string", "only changes after the one with this ID");
const FILTER = parameter("filter", "string", "only names that contain this text, case-insensitive");
const LIMIT = parameter(
  "limit",
  "integer",
  `at most this many; ${RECENT_COUNT.default} by default, up to ${RECENT_COUNT.max}`,
);
const SINCE = parameter("since", "string", `after this point in time: ${POINT_IN_TIME}`);
const UNTIL = parameter("until", "string", `up to this point in time: ${POINT_IN_TIME}`);
const KIND = parameter("kind", "string", `the kind of object: ${[...KINDS.keys()].join(", ")}; keys by default`);
const BY = parameter("by", "string", "only changes by the token with this accessor ID");
const DIFFERENCES = parameter(
  "differences",
  "boolean",
  "compares `since` with `until`: each key that differs once, with both values",
);
const BRIEF = parameter(
  "brief",
  "boolean",
  "with `differences`: the first changed line and the last author instead of the values",
);
const COUNTS = parameter(
  "counts",
  "boolean",
  "only the number of changes by kind, for every ten minutes after `since`",
);
const OF_OUTAGES = parameter(
  "outages",
  "boolean",
  "the outages between since and until, newest first: by service in outages, and by cause in incidents",
);
const WITH_CHANGES = parameter(
  "with_changes",
  "boolean",
  "with outages: the changes of keys before and during each incident",
);
const SERVICE = parameter(
  "service",
  "string",
  "with outages: only those of this service; otherwise the changes, with diffs, of keys that contain its name or are of its team",
);
const FROM = parameter("from", "string", "with `differences`: the `next` of the previous page");

export function changesRoute(router: Router): void {
  const shared = {
    summary: "Lists the changes that the token may read, or compares two points in time",
    query: NON_BLOCKING_READ,
    failures: HISTORY_FAILURES,
  };
  // A handler filters its result, or demands the prefix if `kind` selects keys.
  const needs = ANY_TOKEN;
  const compared = [UNTIL, KIND, PREFIX, FROM, LIMIT];
  const modes = [
    mode(prepared(changeCounts), { when: [COUNTS], query: [SINCE, UNTIL, PREFIX], needs, response: CHANGE_COUNTS }),
    mode(prepared(outages), {
      when: [OF_OUTAGES],
      requires: [SINCE],
      query: [UNTIL, SERVICE, FILTER, WITH_CHANGES, LIMIT, READABLE],
      needs,
      response: OUTAGES,
    }),
    mode(prepared(serviceChanges), {
      when: [SERVICE],
      query: [SINCE, UNTIL, READABLE],
      needs,
      response: SERVICE_KEY_CHANGES,
    }),
    mode(prepared(briefDifferences), {
      when: [BRIEF],
      requires: [DIFFERENCES, SINCE],
      query: [...compared, READABLE],
      needs,
      response: BRIEF_DIFFERENCES,
    }),
    mode(prepared(wholeDifferences), {
      when: [DIFFERENCES],
      requires: [SINCE],
      query: compared,
      needs,
      response: anyOf([KEY_DIFFERENCES, CATALOG_DIFFERENCES], "the differences"),
    }),
    mode(prepared(changePage), {
      when: [SINCE, UNTIL, PREFIX, BY, KIND],
      query: [FILTER, LIMIT, READABLE],
      needs,
      response: CHANGE_PAGE,
    }),
    mode(prepared(recentChanges), { query: [AFTER, FILTER, LIMIT, READABLE], needs, response: RECENT_CHANGES }),
  ];
  router.get("/changes", ...withModes(shared, modes));
}

/** Runs a handler if this server may show its history to the caller, once it is as current as the request requires. */
function prepared<Sent extends Schema>(handle: Handle<ServerContext, Sent>): Handle<ServerContext, NoInfer<Sent>> {
  return async (context, call, query) => {
    call.caller.requireTokenOrAnonymousRules();
    refuseIfUntrusted(context.replica);
    await prepareRead(context, call, query);
    return handle(context, call, query);
  };
}

async function recentChanges(
  context: ServerContext,
  { caller, respond }: Call<typeof RECENT_CHANGES>,
  query: Query,
): Promise<Response> {
  const id = query.raw("after");
  const { lineage } = context.replica.freshness();
  const position = id === undefined ? undefined : positionOf("after", id, lineage);
  const after = position === undefined ? undefined : { sub: Infinity, ...position };
  const limit = query.integer("limit", { min: 1, max: RECENT_COUNT.max }) ?? RECENT_COUNT.default;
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
