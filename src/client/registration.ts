import { checkInteger, checkList, checkName, checkObject, checkOptions, toMs, type Duration } from "./arguments.ts";
import type { Context } from "./context.ts";
import { hasCode, isTooNew, toError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { withQuery } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";
import type { AgentRequest } from "./transport.ts";

const TTL_MS_MIN = 1000;
const ATTEMPT_MS_MIN = 1000;

/** An instance of a service, as it is registered. */
export interface ServiceDefinition {
  readonly name: string;
  /**
   * Tells the instances of a service apart: a second one with the same ID replaces the first. Default: NAME-ADDRESS-PORT.
   * Without `address` it is the name, and NAME-PORT once another process has taken that.
   */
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
  /** The ID that it moves to if another process takes `id`. Undefined: the caller chose `id`, or it is unique. */
  readonly spareId: string | undefined;
  readonly address: string | undefined;
  readonly port: number;
  readonly ttlMs: number;
  /** The body of its registration, without the ID. */
  readonly fields: object;
}

export async function register(
  context: Context,
  definition: ServiceDefinition,
  signal: AbortSignal | undefined,
): Promise<Registration> {
  const kept = new KeptInstance(context, toInstance(definition, context.transport.options.addresses.length));
  const scope = context.scope();
  const registered = kept.register(signal);
  const ended = context.track(
    registered.then(
      async () => kept.keepUntil(scope.signal),
      () => scope.close(),
    ),
  );
  await registered;
  const close = async (): Promise<void> => {
    scope.abort();
    await ended;
  };
  return {
    name: definition.name,
    get id() {
      return kept.id;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

class KeptInstance {
  readonly #context: Context;
  #instance: Instance;
  #secret: string | undefined;

  constructor(context: Context, instance: Instance) {
    [this.#context, this.#instance] = [context, instance];
  }

  get id(): string {
    return this.#instance.id;
  }

  async register(signal: AbortSignal | undefined): Promise<void> {
    const { transport } = this.#context;
    // If this fails, so does the request, which then retries.
    const secret = await transport.secret(signal).catch(() => undefined);
    const body = JSON.stringify({ id: this.id, ...this.#instance.fields });
    await transport.json({ method: "PUT", path: "/register", body, retry: "with-key", signal });
    this.#secret = secret;
  }

  /** Sends heartbeats until the signal aborts, and then deregisters. */
  async keepUntil(signal: AbortSignal): Promise<void> {
    const { onError } = this.#context;
    const intervalMs = this.#instance.ttlMs / 3;
    const failures = new Failures(onError);
    for (let delayMs = intervalMs; ;) {
      await sleep(delayMs, signal);
      if (signal.aborted) break;
      const sentAt = performance.now();
      try {
        if (!(await this.#heartbeat(signal))) await this.register(signal);
        failures.reset();
        delayMs = intervalMs - (performance.now() - sentAt);
      } catch (error) {
        if (!signal.aborted) failures.add(toError(error));
        delayMs = backoffMs(failures.count, intervalMs);
      }
    }
    await this.#sendIfOwn("deregister", { method: "DELETE", retry: "with-key" }).catch((error: unknown) => {
      if (!hasCode(error, "not_found") && !hasCode(error, "closed") && !isReplaced(error)) onError(toError(error));
    });
  }

  /** False: the instance must be registered again. */
  async #heartbeat(signal: AbortSignal): Promise<boolean> {
    const { transport } = this.#context;
    const { ttlMs, spareId } = this.#instance;
    // An agent that hangs must leave time to reach another one within the TTL.
    const attemptMs = Math.min(transport.options.attemptMs, Math.max(ATTEMPT_MS_MIN, Math.ceil(ttlMs / 3)));
    try {
      await this.#sendIfOwn("heartbeat", { method: "PUT", retry: "always", signal, attemptMs, timeoutMs: ttlMs / 3 });
      // A client agent syncs an instance with the token that registered it.
      return (await transport.secret(signal)) === this.#secret;
    } catch (error) {
      if (isReplaced(error) && spareId !== undefined)
        this.#instance = { ...this.#instance, id: spareId, spareId: undefined };
      else if (!hasCode(error, "not_found")) throw error;
      return false;
    }
  }

  /** Agents before 0.5.0 cannot check that the ID still belongs to this address and port. */
  async #sendIfOwn(route: "heartbeat" | "deregister", request: Omit<AgentRequest, "path">): Promise<void> {
    const { transport } = this.#context;
    const { name, id, address, port } = this.#instance;
    const path = withQuery(`/${route}/${encodeURIComponent(name)}`, { id });
    try {
      await transport.json({ ...request, path: withQuery(path, { port, address }) });
    } catch (error) {
      if (!isTooNew(error, "port")) throw error;
      await transport.json({ ...request, path });
    }
  }
}

function isReplaced(error: unknown): boolean {
  return hasCode(error, "conflict") && error.details.reason === "replaced";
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
  const { name, id, ttl = "15s", deregisterAfter, checks = [], ...rest } = definition;
  checkName("name", name);
  if (id !== undefined) checkName("id", id);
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
  const { port } = rest;
  const address = rest.address === "" ? undefined : rest.address;
  const ids =
    id === undefined && address === undefined
      ? { id: name, spareId: `${name}-${port}` }
      : { id: id ?? `${name}-${address}-${port}`.replaceAll("/", "-"), spareId: undefined };
  return { name, ...ids, address, port, ttlMs, fields: { name, ...rest, ...fields } };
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
