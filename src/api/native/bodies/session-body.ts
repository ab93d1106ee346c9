import { badRequest, durationOf, formatDuration, type ApiRequest } from "../../../app/index.ts";
import type { SessionTerms } from "../../../fsm/index.ts";
import { readFields } from "./body.ts";
import { SESSION_BODY } from "./request-schemas.ts";

const BODY_BYTES_MAX = 16 * 1024;
/** Below this, a slow network would expire the sessions of live clients. */
const TTL_MS_MIN = 1000;
const TTL_MS_MAX = 86_400_000;
const LOCK_DELAY_MS = 15_000;
const LOCK_DELAY_MS_MAX = 60_000;

/** The body of `POST /sessions`. @throws ApiError that names the field */
export async function readSession(request: ApiRequest): Promise<SessionTerms> {
  const body = await readFields(request, SESSION_BODY, BODY_BYTES_MAX);
  const { name = "", behavior = "release" } = body;
  return { name, behavior, ttlMs: ttlOf(body.ttl), lockDelayMs: lockDelayOf(body.lock_delay) };
}

function ttlOf(value: unknown): number {
  const ms = durationOf("ttl", value) ?? 0;
  if (ms === 0 || (ms >= TTL_MS_MIN && ms <= TTL_MS_MAX)) return ms;
  throw badRequest("ttl", `must be 1s to 24h, or 0 (it never expires): it is ${formatDuration(ms)}`);
}

function lockDelayOf(value: unknown): number {
  const ms = durationOf("lock_delay", value) ?? LOCK_DELAY_MS;
  if (ms <= LOCK_DELAY_MS_MAX) return ms;
  throw badRequest("lock_delay", `must be 0 to ${formatDuration(LOCK_DELAY_MS_MAX)}: it is ${formatDuration(ms)}`);
}
