import { Pattern, unexpectedResult } from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import type { UserEvent } from "../../../fsm/index.ts";
import { readBytes } from "../body.ts";
import { badRequest, serverError } from "../consul-error.ts";
import { base64 } from "../key-fields.ts";
import { READ } from "../parameters.ts";
import { readUntil } from "../reads.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { write } from "../writes.ts";

/** A new watch handler starts after this event, so that it does not repeat old work. */
const LAST_OLD_EVENT = "X-Konsul-Last-Old-Event";

export const EVENT_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "event/fire/{name}",
    needs: ["event", "write"],
    summary: "Fires a user event",
    query: {
      node: "only for nodes whose name matches this regular expression",
      service: "only for nodes with a service that matches this regular expression",
      tag: "with service: only if one of its tags matches this regular expression",
    },
    body: { bytes: "the payload" },
    handle: fire,
  },
  {
    method: "GET",
    path: "event/list",
    needs: "checked-by-handler",
    covers: ({ query }) => [
      { resource: "event", level: "read", name: query.text("name") ?? "", isPrefix: true, isOfPayload: true },
    ],
    summary: "The last events that this server received for its node, the oldest first",
    query: { ...READ, name: "only events with this name" },
    handle: list,
  },
];

async function fire(call: Call): Promise<Reply> {
  const { name, query, request, context } = call;
  if (name === "") throw badRequest("Missing name");
  const event = {
    id: crypto.randomUUID(),
    name,
    payload: await readBytes(request, context.limits.valueBytesMax),
    node: query.text("node") ?? "",
    service: query.text("service") ?? "",
    tag: query.text("tag") ?? "",
  };
  checkFilters(event);
  const result = await write(call, { kind: "event-fire", ...event });
  if (result.kind !== "event-fired") throw unexpectedResult(result);
  return json(eventFields(event));
}

/** @throws ConsulError */
function checkFilters(event: Pick<UserEvent, "node" | "service" | "tag">): void {
  if (event.tag !== "" && event.service === "") throw serverError("Cannot provide tag filter without service filter");
  for (const name of ["node", "service", "tag"] as const) {
    try {
      // oxlint-disable-next-line no-new -- only the error matters
      new Pattern(event[name]);
    } catch (cause) {
      throw serverError(`Invalid ${name} filter: ${messageOf(cause)}`);
    }
  }
}

async function list(call: ServerCall): Promise<Reply> {
  const { query, access, context, origin } = call;
  const node = origin.kind === "follower" ? origin.node : undefined;
  const name = query.text("name");
  const find = (): readonly UserEvent[] => {
    const found = context.events.list(node).filter((event) => name === undefined || event.name === name);
    return access.visible(found, (event) => ({ resource: "event", level: "read", name: event.name }));
  };
  const known = query.number("index", () => badRequest("Invalid index")) ?? 0n;
  const consistency = await readUntil(call, { all: "events" }, () => known === 0n || indexOf(find()) !== known);
  const events = find();
  const old = events.findLast((event) => context.events.isOld(event))?.id;
  const shown = events.map((event) => {
    if (access.allows({ resource: "event", level: "read", name: event.name, isOfPayload: true }))
      return eventFields(event);
    access.noteFiltered();
    return { ...eventFields(event), Payload: null };
  });
  return json(shown, {
    state: { index: indexOf(events), consistency },
    ...(old === undefined ? {} : { headers: { [LAST_OLD_EVENT]: old } }),
  });
}

/**
 * The index of an event list, derived from the last event's ID as Consul's clients do it. These indexes are unordered,
 * so a blocking query returns when the index differs.
 */
function indexOf(events: readonly UserEvent[]): bigint {
  const digits = events.at(-1)?.id.replaceAll("-", "");
  return digits === undefined ? 1n : BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
}

function eventFields({ id, name, payload, node, service, tag }: UserEvent): Readonly<Record<string, unknown>> {
  return {
    ID: id,
    Name: name,
    Payload: base64(payload),
    NodeFilter: node,
    ServiceFilter: service,
    TagFilter: tag,
    Version: 1,
    LTime: 0,
  };
}
