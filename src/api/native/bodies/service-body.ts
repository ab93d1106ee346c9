import { badRequest, durationOf, type ServiceDefaults, type ApiRequest } from "../../../app/index.ts";
import { isFolderName, type CheckStatus, type ServiceInstance } from "../../../fsm/index.ts";
import { CHECK_REPORT_BODY, REGISTRATION_BODY, TEXT_BYTES_MAX } from "./request-schemas.ts";
import { readFields } from "./body.ts";
import { readChecks } from "./check-body.ts";

const BODY_BYTES_MAX = 64 * 1024;
const NAME_BYTES_MAX = 256;
const DEREGISTER_AFTER_TTLS = 10;

export interface Registration {
  readonly name: string;
  readonly id: string;
  /** The request has `id`. Otherwise the ID is the name. */
  readonly hasId: boolean;
  readonly instance: ServiceInstance;
  readonly cas: number | undefined;
  /** The request has `deregister_after`, which applies to any critical check. The default applies only to the TTL. */
  readonly hasDeregisterAfter: boolean;
  /** The request has no address, so the service gets that of the agent. */
  readonly usesAgentAddress: boolean;
}

/** @throws ApiError that names the field */
export async function readRegistration(request: ApiRequest, defaults: ServiceDefaults): Promise<Registration> {
  const body = await readFields(request, REGISTRATION_BODY, BODY_BYTES_MAX);
  const name = checkNewName("name", body.name);
  if (isFolderName(name)) throw badRequest("name", 'must not be "." or ".."');
  const id = body.id === undefined ? name : checkNewName("id", body.id);
  const { checks, ttlMs: checkTtlMs } = readChecks(body.checks ?? [], defaults.refuseCheck);
  const ownTtlMs = durationOf("ttl", body.ttl);
  if (ownTtlMs !== undefined && checkTtlMs !== undefined) {
    throw badRequest("checks", "must not contain a TTL check if ttl is given");
  }
  const ttlMs = ownTtlMs ?? checkTtlMs ?? defaults.ttlMs;
  const after = durationOf("deregister_after", body.deregister_after);
  const deregisterAfterMs = after ?? (ttlMs === 0 ? 0 : (defaults.deregisterAfterMs ?? ttlMs * DEREGISTER_AFTER_TTLS));
  if (after !== undefined && after !== 0 && after < ttlMs) {
    throw badRequest("deregister_after", "must be 0 (never) or at least the TTL");
  }
  const { address = defaults.address, port, tags = [], meta = {}, weight = 1, cas } = body;
  if (address === undefined) throw badRequest("address", "must be given");
  const instance: ServiceInstance = {
    address,
    port,
    tags: [...new Set(tags)].toSorted(),
    meta: metaOf(meta),
    weight,
    ttlMs,
    deregisterAfterMs,
    checks,
  };
  const usesAgentAddress = body.address === undefined;
  const hasId = body.id !== undefined;
  return { name, id, hasId, instance, cas, hasDeregisterAfter: after !== undefined, usesAgentAddress };
}

export interface CheckReport {
  readonly status: CheckStatus;
  readonly output: string;
}

export async function readCheckReport(request: ApiRequest): Promise<CheckReport> {
  const { status, output = "" } = await readFields(request, CHECK_REPORT_BODY, BODY_BYTES_MAX);
  return { status, output };
}

/** Validates a service name or an instance ID. @throws ApiError */
export function checkName(field: string, value: string): string {
  if (value === "") throw badRequest(field, "is required, and must be a string");
  const isPlain = value.isWellFormed() && !value.includes("\0") && !value.includes("/");
  if (!isPlain || Buffer.byteLength(value) > NAME_BYTES_MAX) {
    throw badRequest(field, `must have at most ${NAME_BYTES_MAX} bytes, no slash and no NUL`);
  }
  return value;
}

/** Consul's API could not address such a name. One that is stored already can still be looked up and deregistered. */
function checkNewName(field: string, value: string): string {
  checkName(field, value);
  if (/\p{Cc}/u.test(value)) throw badRequest(field, "must not have control characters, such as a line end");
  return value;
}

function metaOf(meta: Readonly<Record<string, string>>): ServiceInstance["meta"] {
  if (Object.keys(meta).some((name) => name === "" || !name.isWellFormed() || Buffer.byteLength(name) > TEXT_BYTES_MAX))
    throw badRequest("meta", `must have names of 1 to ${TEXT_BYTES_MAX} bytes`);
  return Object.entries(meta).toSorted(([a], [b]) => (a < b ? -1 : 1));
}
