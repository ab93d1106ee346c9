import { checkInteger, checkList, checkName, checkObject, checkOptions, toMs, type Duration } from "./arguments.ts";
import type { Context } from "./context.ts";
import { hasCode, toError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { withQuery } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";

const TTL_MS_MIN = 1000;
const ATTEMPT_MS_MIN = 1000;

/** An instance of a service, as it is registered. */
export interface ServiceDefinition {
  readonly name: string;
  /** Tells the instances of a service apart: a second one with the same ID replaces the first. Default: the name. */
  readonly id?: string | undefined;
  /** Default: the address of the agent. Required if the client has several `addresses`. */
  readonly address?: string | undefined;
  readonly port: number;
  readonly tags?: readonly string[] | undefined;
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** Its share in `pick` and in DNS. Default: 1. */
  readonly weight?: number | undefined;
  /** Without a heartbeat for this long, the instance is critical. At least 1 s. Default: 15 s. */
  readonly ttl?: Duration | undefined;
  /** After being critical for this long, it is removed. Default: after ten TTLs without a heartbeat. */
  readonly deregisterAfter?: Duration | undefined;
  /** Checks that Konsul runs in addition. The agent's `checks.allow` must include their network. */
  readonly checks?: readonly CheckDefinition[] | undefined;
}

/** A health check with either a URL in `http`, or HOST:PORT in `tcp`. */
export interface CheckDefinition {
  readonly name?: string | undefined;
  readonly http?: string | undefined;
  readonly tcp?: string | undefined;
  readonly interval?: Duration | undefined;
  readonly timeout?: Duration | undefined;
  /** So many results in a row change the status. Default: 1. */
  readonly successThreshold?: number | undefined;
  readonly failureThreshold?: number | undefined;
}

/**
 * An instance that stays registered until it is closed or disposed, or until the client closes. A client agent accepts
 * it at once, and other agents see it after the next sync with the servers.
 */
export interface Registration extends AsyncDisposable {
  readonly name: string;
  readonly id: string;
  /** Stops the heartbeats, and deregisters. It never fails: an instance that stays behind expires by its TTL. */
  close(): Promise<void>;
}

interface Instance {
  readonly name: string;
  readonly id: string;
  readonly ttlMs: number;
  readonly body: string;
}

export async function register(
  context: Context,
  definition: ServiceDefinition,
  signal: AbortSignal | undefined,
): Promise<Registration> {
  const instance = toInstance(definition, context.transport.options.addresses.length);
  const scope = context.scope();
  const registered = send(context, instance, signal);
  const ended = context.track(
    registered.then(
      async () => keepRegistered(context, instance, scope.signal),
      () => scope.close(),
    ),
  );
  await registered;
  const close = async (): Promise<void> => {
    scope.abort();
    await ended;
  };
  return { name: instance.name, id: instance.id, close, [Symbol.asyncDispose]: close };
}

async function keepRegistered(context: Context, instance: Instance, signal: AbortSignal): Promise<void> {
  const { transport, onError } = context;
  const intervalMs = instance.ttlMs / 3;
  const failures = new Failures(onError);
  for (let delayMs = intervalMs; ;) {
    await sleep(delayMs, signal);
    if (signal.aborted) break;
    const sentAt = performance.now();
    try {
      if (!(await heartbeat(context, instance, signal))) await send(context, instance, signal);
      failures.reset();
      delayMs = intervalMs - (performance.now() - sentAt);
    } catch (error) {
      if (!signal.aborted) failures.add(toError(error));
      delayMs = backoffMs(failures.count, intervalMs);
    }
  }
  const path = withQuery(`/deregister/${encodeURIComponent(instance.name)}`, { id: instance.id });
  await transport.json({ method: "DELETE", path, retry: "with-key" }).catch((error: unknown) => {
    if (!hasCode(error, "not_found") && !hasCode(error, "closed")) onError(toError(error));
  });
}

async function send({ transport }: Context, { body }: Instance, signal: AbortSignal | undefined): Promise<void> {
  await transport.json({ method: "PUT", path: "/register", body, retry: "with-key", signal });
}

/** False: the cluster does not know the instance. */
async function heartbeat({ transport }: Context, { name, id, ttlMs }: Instance, signal: AbortSignal): Promise<boolean> {
  const path = withQuery(`/heartbeat/${encodeURIComponent(name)}`, { id });
  // An agent that hangs must leave time to reach another one within the TTL.
  const attemptMs = Math.min(transport.options.attemptMs, Math.max(ATTEMPT_MS_MIN, Math.ceil(ttlMs / 3)));
  try {
    await transport.json({ method: "PUT", path, retry: "always", signal, attemptMs, timeoutMs: ttlMs / 3 });
    return true;
  } catch (error) {
    if (hasCode(error, "not_found")) return false;
    throw error;
  }
}

function toInstance(definition: ServiceDefinition, addressCount: number): Instance {
  const known = [
    "name",
    "id",
    "address",
    "port",
    "tags",
    "meta",
    "weight",
    "ttl",
    "deregisterAfter",
    "checks",
  ] as const;
  checkOptions(definition, known, "the service");
  const { name, id = name, ttl = "15s", deregisterAfter, checks = [], ...rest } = definition;
  checkName("name", name);
  checkName("id", id);
  checkList("checks", checks);
  checkObject("meta", rest.meta ?? {});
  if (checkInteger("port", rest.port, 0) === undefined) throw new TypeError("port is required");
  if (rest.address === undefined && addressCount > 1)
    throw new TypeError("address is required with several agents: the default is that of whichever one responds");
  const ttlMs = toMs("ttl", ttl, TTL_MS_MIN);
  const fields = {
    ttl: `${ttlMs}ms`,
    deregister_after: toWireDuration("deregisterAfter", deregisterAfter),
    checks: checks.map(toWireCheck),
  };
  return { name, id, ttlMs, body: JSON.stringify({ name, id, ...rest, ...fields }) };
}

function toWireCheck(check: CheckDefinition): object {
  const known = ["name", "http", "tcp", "interval", "timeout", "successThreshold", "failureThreshold"] as const;
  checkOptions(check, known, "a check");
  const { interval, timeout, successThreshold, failureThreshold, ...rest } = check;
  return {
    ...rest,
    interval: toWireDuration("interval", interval),
    timeout: toWireDuration("timeout", timeout),
    success_threshold: successThreshold,
    failure_threshold: failureThreshold,
  };
}

function toWireDuration(name: string, duration: Duration | undefined): string | undefined {
  return duration === undefined ? undefined : `${toMs(name, duration)}ms`;
}
