import { checkInteger, checkList, checkName, checkObject, checkOptions, toMs, type Duration } from "./arguments.ts";
import type { Context } from "./context.ts";
import { KeptInstance, type Instance } from "./kept-instance.ts";

const TTL_MS_MIN = 1000;

/** An instance of a service, as it is registered. */
export interface ServiceDefinition {
  readonly name: string;
  /**
   * Tells the instances of a service apart: a second one with the same ID replaces the first. Default: the name, or
   * NAME-ADDRESS-PORT if a live instance with another address or port has that ID.
   */
  readonly id?: string | undefined;
  /**
   * Default: the address of the agent, which is right only if that runs on this host. So set it if the client calls a
   * remote server or a load balancer. Required if the client has several `addresses`.
   */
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
  const address = rest.address === "" ? undefined : rest.address;
  return { name, id, address, port: rest.port, ttlMs, fields: { name, ...rest, ...fields } };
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
