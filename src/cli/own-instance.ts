import { printable } from "../base/index.ts";
import { withQuery, type ServiceInstance } from "../client/index.ts";
import { failure, jsonOf, type ApiResponse, type Client } from "./agent-api/client.ts";
import { Denied, UsageError } from "./errors.ts";

export interface Report {
  readonly status: "passing" | "critical";
  readonly output: string;
}

interface OwnInstanceOptions {
  /** The flag that names the service. */
  readonly flag: string;
  readonly name: string;
  /** The instance gets the first of these IDs that no other client agent has. */
  readonly ids: readonly [string, ...string[]];
  /** The tags by which its instances differ from an application's. */
  readonly tags: readonly string[];
  /** Whether the first report also registers an existing instance, as a restart may have changed the token. */
  readonly registersAtStart?: boolean;
}

/**
 * The service instance by which a mirror or a watch shows its state in the cluster's status. It has no port, and turns
 * critical after a minute without a passing report. Each request is tried once. Every method throws CommandFailed.
 */
export class OwnInstance {
  readonly #client: Client;
  readonly #options: OwnInstanceOptions;
  /** The client's count at the last registration. A client agent needs a valid token to sync the instance again. */
  #tokenChangeCount: number | undefined;

  constructor(client: Client, options: OwnInstanceOptions) {
    this.#client = client;
    this.#options = options;
    if (options.registersAtStart !== true) this.#tokenChangeCount = client.tokenChangeCount;
  }

  /** All instances of the service. @throws UsageError if the name is invalid, or an application's */
  async readAll(): Promise<readonly ServiceInstance[]> {
    const { flag, name, tags } = this.#options;
    const reply = await this.#client.attempt("GET", `/services/${encodeURIComponent(name)}`);
    if (reply.status === 404) return [];
    if (reply.status === 400) throw new UsageError(failure(reply).message);
    check(reply);
    const { instances } = jsonOf(reply);
    if (instances.every((one) => one.port === 0 && one.ttl !== null && tags.every((tag) => one.tags.includes(tag))))
      return instances;
    throw new UsageError(printable(`${flag} needs a name of its own: ${name} has instances of another program`));
  }

  async register(id = this.#options.ids[0]): Promise<void> {
    const { name, tags } = this.#options;
    const count = this.#client.tokenChangeCount;
    const body = { name, id, tags, port: 0, ttl: "1m", deregister_after: "0s" };
    check(await this.#client.attempt("PUT", "/register", body));
    this.#tokenChangeCount = count;
  }

  /** Registers the instance if it is missing, or if the token has changed. */
  async report(report: Report, [id, nextId]: readonly (string | undefined)[] = this.#options.ids): Promise<void> {
    const { name } = this.#options;
    const path = `/health/check/${encodeURIComponent(id === name ? `service:${name}` : `service:${name}:${id}`)}`;
    const reply = await this.#client.attempt("PUT", path, report);
    if (reply.status === 409 && nextId !== undefined) return this.report(report, [nextId]);
    if (this.#isRegistered(reply)) return;
    await this.register(id);
    check(await this.#client.attempt("PUT", path, report));
  }

  /** Like a passing report without an output, but it adds no entry to the Raft log. */
  async renew(): Promise<void> {
    const { name, ids } = this.#options;
    const path = withQuery(`/heartbeat/${encodeURIComponent(name)}`, { id: ids[0] });
    if (!this.#isRegistered(await this.#client.attempt("PUT", path))) await this.register();
  }

  /** Whether the response to an update has found the instance, registered with the current token. */
  #isRegistered(reply: ApiResponse): boolean {
    if (reply.status === 404) return false;
    check(reply);
    return this.#tokenChangeCount === this.#client.tokenChangeCount;
  }
}

function check(reply: ApiResponse): void {
  if (reply.status === 401 || reply.status === 403) throw new Denied(failure(reply).message);
  if (reply.status >= 300) throw failure(reply);
}
