import { checkDefinition, type CheckDefinition, type CheckInput, type CheckKind } from "../../../fsm/index.ts";
import { badRequest } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { countOf, invalidCheck, durationMsOf, rejectUnsupported } from "./check-fields.ts";

const TIMEOUT_MS = 10_000;
const SCRIPT_TIMEOUT_MS = 30_000;
const INTERVAL_MS_MIN = 1000;
const DEREGISTER_MS_MIN = 60_000;
const TTL_MS_MIN = 1000;
const OUTPUT_BYTES = 4096;
/** A registry row holds little more. */
const OUTPUT_BYTES_MAX = 65_000;
const STATUSES = ["passing", "warning", "critical"] as const;

/** The syntax of an HTTP method or header name. */
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;

type Status = (typeof STATUSES)[number];

/** The field that selects each check type, the internal kind, and Consul's `Type`. */
const KINDS: readonly (readonly [field: string, kind: CheckKind, type: string])[] = [
  ["TTL", "ttl", "ttl"],
  ["HTTP", "http", "http"],
  ["TCP", "tcp", "tcp"],
  ["UDP", "udp", "udp"],
  ["GRPC", "grpc", "grpc"],
  ["H2PING", "h2ping", "h2ping"],
  ["Args", "script", "script"],
  ["ScriptArgs", "script", "script"],
  ["AliasService", "alias", "alias"],
  ["AliasNode", "alias", "alias"],
];

/** @throws ConsulError */
export function statusOf(fields: Fields, name = "Status"): Status | undefined {
  const text = fields.text(name);
  if (text === "") return undefined;
  const status = STATUSES.find((one) => one === text);
  if (status === undefined)
    throw badRequest(`Invalid check: Status must be passing, warning or critical, not "${text}"`);
  return status;
}

/** Defaults for a check's ID, name and service. */
export interface CheckDefaults {
  readonly id: string;
  readonly name: string;
  readonly serviceId: string;
}

/** Reads a check that an agent runs, or a TTL check. @throws ConsulError */
export function readAgentCheck(fields: Fields, { id, name, serviceId }: CheckDefaults): CheckInput {
  rejectUnsupported(fields);
  const [kind, type, target] = readKind(fields);
  const status = statusOf(fields);
  const definition = checkDefinition({
    kind,
    target,
    aliasNode: fields.text("AliasNode"),
    ...times(fields, kind, type),
    ...thresholds(fields),
    outputBytesMax: Math.min(
      countOf(fields, "OutputMaxSize", Number.MAX_SAFE_INTEGER) || OUTPUT_BYTES,
      OUTPUT_BYTES_MAX,
    ),
    ...(kind === "http" ? httpOptions(fields) : {}),
    usesTls: usesTls(fields, kind),
    skipsTlsVerify: fields.boolean("TLSSkipVerify"),
    tlsServerName: fields.text("TLSServerName"),
    args: kind === "script" ? [...fields.strings("Args"), ...fields.strings("ScriptArgs")] : [],
  });
  return {
    id,
    name,
    serviceId,
    notes: fields.text("Notes"),
    type,
    definition,
    runner: definition.kind === "ttl" ? "nobody" : "node",
    extra: "",
    output: "",
    ...(status === undefined ? {} : { status }),
  };
}

function readKind(fields: Fields): readonly [CheckKind, type: string, target: string] {
  // Some clients write every duration, and a TTL of zero selects no type.
  const kinds = KINDS.filter(([field]) => (field === "TTL" ? durationMsOf(fields, field) > 0 : fields.isSet(field)));
  const found = kinds[0];
  if (found === undefined)
    throw invalidCheck("one of TTL, HTTP, TCP, UDP, GRPC, H2PING, Args and AliasService is needed");
  const [field, kind, type] = found;
  if (new Set(kinds.map(([, one]) => one)).size > 1)
    throw invalidCheck("it has the fields of more than one check type");
  if (kind === "script" || kind === "ttl") return [kind, type, ""];
  return [kind, type, kind === "alias" ? fields.text("AliasService") : withHost(fields.text(field))];
}

/** The empty host of a target such as `:80` or `http://:80/` is the unspecified address, as in Go. */
function withHost(target: string): string {
  return target.replace(/^(?:https?:\/\/)?(?=:\d)/i, (scheme) => `${scheme}0.0.0.0`);
}

function times(
  fields: Fields,
  kind: CheckKind,
  type: string,
): Pick<CheckDefinition, "intervalMs" | "timeoutMs" | "ttlMs" | "deregisterAfterMs"> {
  const ttlMs = durationMsOf(fields, "TTL");
  const intervalMs = durationMsOf(fields, "Interval");
  const timeoutMs = durationMsOf(fields, "Timeout");
  const deregisterAfterMs = durationMsOf(fields, "DeregisterCriticalServiceAfter");
  if (kind === "ttl" && intervalMs > 0) throw invalidCheck("Interval and TTL cannot both be specified");
  if (kind === "ttl" && ttlMs < TTL_MS_MIN) throw invalidCheck('TTL must be at least one second, such as "30s"');
  const isTimed = kind !== "ttl" && kind !== "alias";
  if (isTimed && intervalMs <= 0) throw invalidCheck(`Interval must be > 0 for ${type} checks`);
  return {
    intervalMs: isTimed ? Math.max(INTERVAL_MS_MIN, intervalMs) : kind === "alias" ? INTERVAL_MS_MIN : 0,
    timeoutMs: timeoutMs || (kind === "script" ? SCRIPT_TIMEOUT_MS : TIMEOUT_MS),
    ttlMs,
    deregisterAfterMs: deregisterAfterMs > 0 ? Math.max(DEREGISTER_MS_MIN, deregisterAfterMs) : 0,
  };
}

function thresholds(
  fields: Fields,
): Pick<CheckDefinition, "successBeforePassing" | "failuresBeforeWarning" | "failuresBeforeCritical"> {
  const critical = countOf(fields, "FailuresBeforeCritical");
  const warning = countOf(fields, "FailuresBeforeWarning") || critical;
  if (warning > critical) throw invalidCheck("FailuresBeforeWarning can't be higher than FailuresBeforeCritical");
  return {
    successBeforePassing: countOf(fields, "SuccessBeforePassing"),
    failuresBeforeWarning: warning,
    failuresBeforeCritical: critical,
  };
}

function httpOptions(fields: Fields): Pick<CheckDefinition, "method" | "headers" | "body" | "followsRedirects"> {
  const method = fields.text("Method") || "GET";
  if (!TOKEN.test(method)) throw invalidCheck(`Method must be a word, not ${JSON.stringify(method)}`);
  return {
    method,
    headers: headersOf(fields),
    body: fields.text("Body"),
    followsRedirects: !fields.boolean("DisableRedirects"),
  };
}

function usesTls(fields: Fields, kind: CheckKind): boolean {
  if (kind === "tcp") return fields.boolean("TCPUseTLS");
  if (kind === "grpc") return fields.boolean("GRPCUseTLS");
  return kind === "h2ping" && (!fields.has("H2PingUseTLS") || fields.boolean("H2PingUseTLS"));
}

/** A single value needs no list. Each must be a valid header value. */
function headersOf(fields: Fields): CheckDefinition["headers"] {
  const value = fields.value("Header") ?? {};
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw invalidCheck("Header must be a map of lists");
  return Object.entries(value).map(([name, texts]: [string, unknown]) => {
    const list: readonly unknown[] = Array.isArray(texts) ? texts : [texts];
    const values = list.filter((text) => typeof text === "string");
    if (!TOKEN.test(name) || values.length < list.length || values.some((text) => /[^\t\x20-\x7e\x80-\xff]/.test(text)))
      throw invalidCheck(`Header ${JSON.stringify(name)} cannot be sent in a request`);
    return [name, values] as const;
  });
}
