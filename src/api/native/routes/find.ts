import { badRequest, healthOfEntry, type Context } from "../../../app/index.ts";
import { instanceFilter } from "../../../base/index.ts";
import { overallStatus, type OutputGate, type ServiceEntry } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { listResponse, REGISTRY, type IncrementalFields, type List } from "../lists.ts";
import { toListServices } from "../permissions.ts";
import type { Query } from "../query.ts";
import { READABLE } from "../readable.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { INSTANCE_SEARCH } from "../schemas/services.ts";
import { readableServices, serviceFilter } from "../services/matching-instances.ts";

const FOUND_MAX = 50;

export function findRoute(router: Router): void {
  router.get("/find", find, {
    needs: toListServices,
    summary: "Searches service instances by a part of their ID or address, such as 10.0.4.13 or 10.0.4.13:8080",
    query: [
      { ...parameter("text", "string", "the text to search for, case-insensitive"), required: true },
      parameter(
        "words",
        "boolean",
        "`text` is words that one instance must all match: `tag:v2`, `status:critical`, `id:web-1`, `zone=a`, or a part of its service, ID, address, node, status or a tag",
      ),
      READABLE,
    ],
    responses: { 200: INSTANCE_SEARCH },
  });
}

async function find(context: Context, call: Call, query: Query): Promise<Response> {
  const text = query.raw("text")?.toLowerCase() ?? "";
  if (text === "") throw badRequest("text", "must be a part of an instance ID or address");
  const readable = await readableServices(call, query);
  const { fsm } = context.replica;
  const search = { text, isWanted: query.flag("words") ? wordsFilter(fsm, query.raw("text") ?? "") : undefined };
  const fields: List["fields"] = (gate, reach) => matching(fsm.services.list(), search, serviceFilter(reach), gate);
  return listResponse(context, call, { ...readable, scopes: REGISTRY, fields });
}

/** The status is that of `/services/NAME?detail`, which has `maintenance`. */
function wordsFilter(fsm: Context["replica"]["fsm"], words: string): (entry: ServiceEntry) => boolean {
  const matches = instanceFilter(words);
  return (entry) => {
    const { name: service, id, row } = entry;
    const { address, port, tags } = row;
    const machine = fsm.registry.instance(service, id)?.node.name;
    const status = healthOfEntry(fsm, entry).condition;
    return matches({ service, id, address, port, machine, status, tags, meta: Object.fromEntries(row.meta) });
  };
}

interface Search {
  readonly text: string;
  /** The filter of `words`. Undefined: the text is a part of an ID or address. */
  readonly isWanted: ((entry: ServiceEntry) => boolean) | undefined;
}

/** Exact matches come first. */
function* matching(
  all: Iterable<ServiceEntry>,
  { text, isWanted }: Search,
  isVisible: (service: string) => boolean,
  gate: OutputGate,
): IncrementalFields {
  const [exact, others]: [object[], object[]] = [[], []];
  const services = new Set<string>();
  let count = 0;
  for (const entry of all) {
    const { name, id, row } = entry;
    const address = row.port === 0 ? row.address : `${row.address}:${row.port}`;
    const listsService = isWanted?.(entry) ?? address.toLowerCase().includes(text);
    const isFound = listsService || (isWanted === undefined && id.toLowerCase().includes(text));
    if (isFound && isVisible(name)) {
      count += 1;
      if (listsService) services.add(gate.service(name));
      const found = [id, address, row.address].some((one) => one.toLowerCase() === text) ? exact : others;
      if (found.length < FOUND_MAX)
        found.push({ service: gate.service(name), id, address, status: overallStatus(row) });
    }
    yield undefined;
  }
  yield ["instances", [...exact, ...others].slice(0, FOUND_MAX)];
  yield ["count", count];
  yield ["services", [...services]];
}
