import { NANOSECONDS_PER_MS } from "../../../base/index.ts";
import type { CheckInput } from "../../../fsm/index.ts";
import { badRequest, type ConsulError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import type { Call } from "../route.ts";

const COUNT_MAX = 65_535;

/** The fields of a check in responses. Clients send them back. */
export const RESPONSE_FIELDS = `Node CheckID Name Notes Status Output ServiceID ServiceName ServiceTags Type Interval Timeout
  ExposedPort PeerName Definition`;

/** All fields of a check that an agent runs. Those of another check type have no effect, as in Consul. */
const FIELDS = `${RESPONSE_FIELDS} ID Token TTL DeregisterCriticalServiceAfter OutputMaxSize
  SuccessBeforePassing FailuresBeforeWarning FailuresBeforeCritical
  HTTP Header Method Body DisableRedirects TCP TCPUseTLS UDP GRPC GRPCUseTLS H2PING H2PingUseTLS
  TLSServerName TLSSkipVerify Args ScriptArgs Shell AliasNode AliasService`;

const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  ["DockerContainerID", "DockerContainerID is not supported: the command would run on the server"],
  ["OSService", "OSService is not supported"],
  ["Script", 'Script is not supported: use Args, such as ["sh", "-c", "…"]'],
  ["ProxyHTTP", "ProxyHTTP is not supported"],
  ["ProxyGRPC", "ProxyGRPC is not supported"],
]);

/** @throws ConsulError if the check could not be run as specified */
export function rejectUnsupported(fields: Fields): void {
  for (const [field, rejection] of UNSUPPORTED) if (fields.isSet(field)) throw invalidCheck(rejection);
  fields.rejectUnknown(`${FIELDS} ${[...UNSUPPORTED.keys()].join(" ")}`);
}

/** Reads a duration; 0 if it is missing. @throws ConsulError */
export function durationMsOf(fields: Fields, name: string): number {
  const nanoseconds = fields.duration(name) ?? 0;
  const value = fields.value(name);
  if (nanoseconds < 0) throw invalidCheck(`${name} must not be negative`);
  // In Consul's API a number is nanoseconds, so a value this small is a mistake.
  if (typeof value === "number" && nanoseconds > 0 && nanoseconds < NANOSECONDS_PER_MS)
    throw invalidCheck(`${name} is ${value} nanoseconds: write "${value}s" for seconds`);
  return Math.ceil(nanoseconds / NANOSECONDS_PER_MS);
}

/** Reads a non-negative integer; 0 if it is missing. @throws ConsulError */
export function countOf(fields: Fields, name: string, countMax = COUNT_MAX): number {
  const count = fields.number(name);
  if (count < 0 || count > countMax) throw invalidCheck(`${name} must be from 0 to ${countMax}`);
  return count;
}

export function invalidCheck(why: string): ConsulError {
  return badRequest(`Invalid check: ${why}`);
}

/** Rejects a check that no agent would run, and names the setting that it needs. @throws ConsulError */
export function rejectUnrunnableChecks({ context }: Call, checks: readonly CheckInput[]): void {
  for (const { definition } of checks) {
    const rejection = context.refuseDefinition(definition);
    if (rejection !== undefined) throw badRequest(`Invalid check: ${rejection}`);
  }
}
