import {
  duration,
  integer,
  list,
  object,
  orNull,
  pairs,
  text,
  type ObjectSchema,
  type Schema,
} from "../../../app/index.ts";
import { ACL_CAPABILITIES, ACL_LIMITS, SESSION_LIMITS, type AclResource } from "../../../fsm/index.ts";
import type { RequestBody } from "../../http/index.ts";

/*
 * The JSON request bodies, for the OpenAPI document and for `readFields`, which enforces them. A test
 * sends each field's example, a value of another type, and an undeclared field.
 */

const PORT_MAX = 65_535;
export const TEXT_BYTES_MAX = 1024;
const SHORT = { "x-max-bytes": TEXT_BYTES_MAX } as const;
const FILLED = { ...SHORT, minLength: 1 } as const;

const VALUE = {
  value: text("text", { description: "the value as text; exactly one of `value` and `value_base64` is required" }),
  value_base64: text("AAH/", { description: "a binary value, as base64 with padding", format: "byte" }),
  flags: integer(42, {
    description: "0 to 2^64-1, for the client's own use; a string of digits is accepted, too",
    format: "uint64",
  }),
} as const;
const CAS = integer(0, {
  description: "compare-and-set: only if it has this modify_index; 0: only if it does not exist",
});
const ONE_VALUE = { oneOf: ["value", "value_base64"] } as const;

export const KEY_BODY = object({ ...VALUE, cas: CAS }, ONE_VALUE);

const op = (name: string) => text(name, { enum: [name], description: "the operation" });
const key = text("web/a", { description: "the key in its text form" });

/** The fields of a transaction's operation, by its `op`. */
export const OPERATION_BODIES = {
  set: object({ op: op("set"), key, ...VALUE }, { required: ["op", "key"], ...ONE_VALUE }),
  delete: object({ op: op("delete"), key }, { required: ["op", "key"] }),
  get: object({ op: op("get"), key }, { required: ["op", "key"] }),
  "check-index": object(
    {
      op: op("check-index"),
      key,
      index: integer(0, { description: "for `check-index`: the expected modify_index; 0: the key must not exist" }),
    },
    { required: ["op", "key", "index"] },
  ),
} as const;

export const TXN_BODY = object(
  {
    operations: list({ oneOf: Object.values(OPERATION_BODIES) }, [{ op: "set", key: "web/a", value: "1" }], {
      maxItems: 128,
      description: "1 to 128 operations, applied in order",
    }),
  },
  { required: ["operations"] },
);

export const CHECK_BODY = object(
  {
    name: orNull(
      text("alive", {
        "x-max-bytes": 256,
        description: "`http` or `tcp` by default; a TTL check is always named `ttl`",
      }),
    ),
    http: text("http://127.0.0.1:80/", {
      ...SHORT,
      description: "the URL to request; `checks.allow` must include its network",
    }),
    tcp: text("127.0.0.1:80", {
      ...SHORT,
      description: "the HOST:PORT to connect to; `checks.allow` must include its network",
    }),
    ttl: duration("30s", "the application must report at least this often"),
    interval: duration("10s", "the time between two runs, 500ms to 24h, 10s by default"),
    timeout: duration("5s", "the time limit of a run, at most the interval, 5s by default"),
    success_threshold: integer(1, {
      minimum: 1,
      maximum: 100,
      description: "consecutive successes until it is passing",
    }),
    failure_threshold: integer(1, {
      minimum: 1,
      maximum: 100,
      description: "consecutive failures until it is critical",
    }),
  },
  { oneOf: ["http", "tcp", "ttl"] },
);

export const REGISTRATION_BODY = object(
  {
    name: text("web", { description: "the name of the service" }),
    id: text("web-1", { description: "the instance ID; the service's name by default" }),
    address: text("10.0.0.1", {
      ...FILLED,
      description: "its host name or IP address; by default that of the agent that receives the request",
    }),
    port: integer(8080, { maximum: PORT_MAX, description: "its port" }),
    tags: list(text("blue", FILLED), ["blue"], { maxItems: 64, description: "up to 64 tags" }),
    meta: pairs(text("a", FILLED), {
      maxProperties: 64,
      example: { zone: "a" },
      description: "up to 64 pairs of metadata",
    }),
    weight: integer(1, { maximum: PORT_MAX, description: "its weight for load balancing; 1 by default" }),
    ttl: duration("30s", "it becomes critical after this time without a heartbeat; 0: it needs none"),
    deregister_after: duration(
      "10m",
      "it is deregistered after being critical for this long; 0: never; by default after ten TTLs without a heartbeat",
    ),
    checks: list(CHECK_BODY, [{ name: "alive", ttl: "30s" }], {
      maxItems: 16,
      description: "up to 16 health checks, each with one of `http`, `tcp` and `ttl`",
    }),
    cas: CAS,
  },
  { required: ["name", "port"] },
);

export const CHECK_REPORT_BODY = object(
  {
    status: text("passing", { enum: ["passing", "warning", "critical"], description: "the result of the check" }),
    output: text("ok", { ...SHORT, description: "details for operators, at most 1024 bytes" }),
  },
  { required: ["status"] },
);

export const SESSION_BODY = object(
  {
    name: text("worker", { "x-max-bytes": SESSION_LIMITS.nameBytesMax, description: "a label for operators" }),
    ttl: duration("15s", "it expires unless renewed within this time, 1s to 24h; 0: never"),
    behavior: text("release", {
      enum: ["release", "delete"],
      description: "what happens to its locked keys when it ends; `release` by default",
    }),
    lock_delay: duration("15s", "how long its locks cannot be acquired after it ends, 0 to 60s, 15s by default"),
  },
  { required: ["ttl"] },
);

export function descriptionField(example: string): Schema<string> {
  return text(example, { "x-max-bytes": ACL_LIMITS.descriptionBytesMax, description: "a description for operators" });
}

export const BOOTSTRAP_BODY = object({
  secret: text("a-secret-of-at-least-32-characters", { description: "the token's secret; generated by default" }),
});

const CAPABILITIES = [...new Set(Object.values(ACL_CAPABILITIES).flat())];

const RESOURCES = Object.keys(ACL_CAPABILITIES).filter((name): name is AclResource => name in ACL_CAPABILITIES);
const PATTERN = { "x-max-bytes": ACL_LIMITS.patternBytesMax };

export const RULE_BODY = object(
  {
    resource: text("kv", { enum: RESOURCES, description: "the kind of resource" }),
    prefix: text("web/", {
      ...PATTERN,
      description:
        "matches names that start with it; a rule has at most one of `prefix`, `exact` and `glob`, and without any matches all names",
    }),
    exact: text("web/a", { ...PATTERN, description: "matches this name" }),
    glob: text("web/*", { ...PATTERN, description: "matches names by this pattern" }),
    capabilities: list(text("read", { enum: CAPABILITIES }), ["read"], {
      description: "what the rule allows, such as `read` and `write`, or `deny`",
    }),
  },
  { required: ["resource", "capabilities"] },
);

const readIndex = orNull(integer(1, { description: "has no effect; an object can be sent back as it was read" }));

export const ECHOED_INDEXES = { create_index: readIndex, modify_index: readIndex };

export const POLICY_BODY = object({
  description: descriptionField("purpose of the token"),
  rules: list(RULE_BODY, [{ resource: "kv", prefix: "web/", capabilities: ["read", "list"] }], {
    maxItems: ACL_LIMITS.rulesMax,
    description: "the rules of the policy; required without `consul_rules`",
  }),
  consul_rules: text('key_prefix "web/" { policy = "read" }', {
    description: "the rules in Consul's format, which decide. Beside them, `rules` must be absent or unedited",
  }),
  datacenters: list(text("dc1", { minLength: 1 }), [], {
    description: "with `consul_rules`: where the policy applies; empty: everywhere; by default as before",
  }),
  name: orNull(text("web", { description: "has no effect: the path names the policy" })),
  ...ECHOED_INDEXES,
});

export const JOIN_BODY = object(
  {
    address: text("10.0.1.12:7000", { description: "HOST:PORT of the server's peer port" }),
    node_id: text("node-3", { description: "rejects the server if it has another node ID" }),
  },
  { required: ["address"] },
);

export const TRANSFER_BODY = object({ to: text("node-2", { description: "the node ID or name of the new leader" }) });

export function jsonBody(schema: ObjectSchema, { required = true }: { readonly required?: boolean } = {}): RequestBody {
  return { required, content: { "application/json": { schema } } };
}

const BYTES = { type: "string", format: "binary" } as const;

/** A body of any type but JSON is the value itself. */
export const KEY_REQUEST: RequestBody = {
  required: false,
  content: { "application/json": { schema: KEY_BODY }, "application/octet-stream": { schema: BYTES } },
};
export const BACKUP_REQUEST: RequestBody = {
  required: true,
  content: { "application/vnd.konsul.backup": { schema: BYTES } },
};
