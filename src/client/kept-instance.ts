import type { Registered, Service } from "./api-types.ts";
import type { Context } from "./context.ts";
import { hasCode, toError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { withQuery } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";
import type { AgentRequest } from "./transport.ts";

const ATTEMPT_MS_MIN = 1000;
/** The server's limit. */
const ID_LENGTH_MAX = 256;

export interface Instance {
  readonly name: string;
  /** Undefined: the name, unless another live instance has it. */
  readonly id: string | undefined;
  readonly address: string | undefined;
  readonly port: number;
  readonly ttlMs: number;
  /** The body of its registration, without the ID. */
  readonly fields: object;
}

/** Keeps one instance registered, and leaves those of other processes alone. */
export class KeptInstance {
  readonly #context: Context;
  readonly #instance: Instance;
  #id: string;
  /** As the agent has reported it. Empty: that of the client agent's node. */
  #address: string | undefined;
  #secret: string | undefined;
  /** A registration has confirmed it. Repeating that would keep the other instance from expiring. */
  #isReplaced = false;
  /** By then, a predecessor that had crashed before this instance found the name taken has turned critical. */
  #retryNameAt = Infinity;

  constructor(context: Context, instance: Instance) {
    [this.#context, this.#instance] = [context, instance];
    [this.#id, this.#address] = [instance.id ?? instance.name, instance.address];
  }

  get id(): string {
    return this.#id;
  }

  async register(signal: AbortSignal | undefined): Promise<void> {
    const { name, id, port, ttlMs } = this.#instance;
    if (id !== undefined || this.#id !== name) return this.#put({ id: this.#id }, signal);
    if (await this.#takeName(signal)) return;
    const own = [name, this.#address, port]
      .filter((part) => part !== "")
      .join("-")
      .replaceAll("/", "-");
    await this.#put({ id: own.slice(-ID_LENGTH_MAX) }, signal);
    this.#retryNameAt = performance.now() + ttlMs * 1.25;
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
        if (!(await this.#renew(signal))) await this.register(signal);
        if (sentAt >= this.#retryNameAt) await this.#succeed();
        failures.reset();
        delayMs = intervalMs - (performance.now() - sentAt);
      } catch (error) {
        if (!signal.aborted) failures.add(toError(error));
        delayMs = backoffMs(failures.count, intervalMs);
      }
    }
    await this.#deregister(this.#id);
  }

  /** False: a live instance with another address or port has the name as its ID. */
  async #takeName(signal: AbortSignal | undefined): Promise<boolean> {
    const { name: id } = this.#instance;
    try {
      await this.#put({ id, cas: 0 }, signal);
      return true;
    } catch (error) {
      if (!hasCode(error, "cas_conflict")) throw error;
      this.#address = error.details.address ?? this.#address;
    }
    try {
      await this.#sendIfOwn("heartbeat", id, { method: "PUT", retry: "always", signal });
    } catch (error) {
      if (isReplaced(error)) return false;
      if (!hasCode(error, "not_found")) throw error;
    }
    await this.#put({ id }, signal);
    return true;
  }

  /**
   * Moves to the name if its holder has ended, so that a service with one instance keeps that ID when it restarts at
   * another address. It has no signal: an abort in between would leave two instances.
   */
  async #succeed(): Promise<void> {
    const { transport } = this.#context;
    const left = this.#id;
    this.#retryNameAt = Infinity;
    const path = `/services/${encodeURIComponent(this.#instance.name)}`;
    const service = await transport.json<Service>({ path }).catch(() => undefined);
    // The move would end a maintenance. The token need not be allowed to read.
    if (service?.instances.some(({ id, status }) => id === left && status === "critical") === true) return;
    if (await this.#takeName(undefined)) await this.#deregister(left);
  }

  async #put(target: { readonly id: string; readonly cas?: number }, signal: AbortSignal | undefined): Promise<void> {
    const { transport } = this.#context;
    // If this fails, so does the request, which then retries.
    const secret = await transport.secret(signal).catch(() => undefined);
    const body = JSON.stringify({ ...target, ...this.#instance.fields });
    const request = { method: "PUT", path: "/register", body, retry: "with-key", signal } as const;
    const { address = this.#instance.address } = await transport.json<Partial<Registered>>(request);
    [this.#id, this.#address, this.#secret, this.#isReplaced] = [target.id, address, secret, false];
  }

  /** False: the instance must be registered again. */
  async #renew(signal: AbortSignal): Promise<boolean> {
    const { transport } = this.#context;
    const { name, id, ttlMs } = this.#instance;
    // An agent that hangs must leave time to reach another one within the TTL.
    const attemptMs = Math.min(transport.options.attemptMs, Math.max(ATTEMPT_MS_MIN, Math.ceil(ttlMs / 3)));
    const request = { method: "PUT", retry: "always", signal, attemptMs, timeoutMs: ttlMs / 3 } as const;
    try {
      await this.#sendIfOwn("heartbeat", this.#id, request);
      // A client agent syncs an instance with the token that registered it.
      return (await transport.secret(signal)) === this.#secret;
    } catch (error) {
      if (hasCode(error, "not_found") || (isReplaced(error) && id === undefined && this.#id === name)) return false;
      if (!isReplaced(error) || this.#isReplaced) throw error;
      // IDs are unique only within a node: a client agent that has lost the instance may have found another node's.
      await this.#put({ id: this.#id, cas: 0 }, signal).catch((cause: unknown) => {
        this.#isReplaced = hasCode(cause, "cas_conflict");
        throw this.#isReplaced ? error : cause;
      });
      return true;
    }
  }

  async #deregister(id: string): Promise<void> {
    await this.#sendIfOwn("deregister", id, { method: "DELETE", retry: "with-key" }).catch((error: unknown) => {
      if (!hasCode(error, "not_found") && !hasCode(error, "closed") && !isReplaced(error))
        this.#context.onError(toError(error));
    });
  }

  /** The agent checks that the ID still belongs to this address and port. */
  async #sendIfOwn(route: "heartbeat" | "deregister", id: string, request: Omit<AgentRequest, "path">): Promise<void> {
    const { transport } = this.#context;
    const { name, port } = this.#instance;
    const path = withQuery(`/${route}/${encodeURIComponent(name)}`, { id, port, address: this.#address });
    await transport.json({ ...request, path });
  }
}

function isReplaced(error: unknown): boolean {
  return hasCode(error, "conflict") && error.details.reason === "replaced";
}
