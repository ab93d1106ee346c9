import type { QueryResult } from "../../../app/index.ts";
import type { PlacedInstance } from "../../../fsm/index.ts";
import { checkFields, nodeFields, serviceFields } from "../registry/rows.ts";
import type { Reply } from "../reply.ts";
import { acceptsGzip, GZIP_BYTES_MIN } from "../respond.ts";
import type { Call } from "../route.ts";

/** The JSON of each selected instance, after a comma. Executions share the instances, and differ only in their order. */
const ROWS = new WeakMap<PlacedInstance, Uint8Array>();
/** By replica: the last long reply. They are made one at a time, so that a burst takes the share of a single list. */
const LAST = new WeakMap<object, Promise<unknown>>();
const LONG_ROWS_MIN = 100;

/** The body for the result of a prepared query, made in steps that leave turns to other requests. */
export async function resultReply(call: Call, result: QueryResult): Promise<Reply> {
  const { replica } = call.context;
  const make = async (): Promise<Reply> => replica.lists.run(steps(call, result));
  if (result.instances.length < LONG_ROWS_MIN) return make();
  const reply = (LAST.get(replica) ?? Promise.resolve()).then(make);
  LAST.set(
    replica,
    reply.then(
      () => undefined,
      () => undefined,
    ),
  );
  return reply;
}

function* steps(call: Call, result: QueryResult): Generator<undefined, Reply> {
  const { query, instances, datacenter, failoverCount } = result;
  const parts: Uint8Array[] = [Buffer.from(`{"Service":${JSON.stringify(query.selection.service)},"Nodes":[`)];
  for (const placed of instances) {
    if (!ROWS.has(placed)) yield;
    const row = ROWS.getOrInsertComputed(placed, () => Buffer.from(`,${JSON.stringify(rowFields(placed, result))}`));
    parts.push(parts.length === 1 ? row.subarray(1) : row);
  }
  const rest = JSON.stringify({ DNS: { TTL: query.ttl }, Datacenter: datacenter, Failovers: failoverCount });
  let bytes = Buffer.concat([...parts, Buffer.from(`],${rest.slice(1)}`)]);
  if (call.query.has("pretty")) bytes = Buffer.from(`${JSON.stringify(JSON.parse(bytes.toString()), null, 4)}\n`);
  const type = "application/json";
  if (bytes.length < GZIP_BYTES_MIN || !acceptsGzip(call.request)) return { body: { bytes, type } };
  yield;
  return { body: { bytes: Bun.gzipSync(bytes, { level: 1 }), type }, headers: { "Content-Encoding": "gzip" } };
}

function rowFields({ node, instance, checks }: PlacedInstance, { datacenter, gate }: QueryResult): unknown {
  return {
    Node: nodeFields(node, datacenter),
    Service: serviceFields(instance, gate),
    Checks: checks.map((check) => checkFields(check, check.service === "" ? [] : instance.tags, gate)),
  };
}
