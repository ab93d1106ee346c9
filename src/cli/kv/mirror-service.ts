import { hostname } from "node:os";
import { messageOf, printable } from "../../base/index.ts";
import { failure, jsonOf, type Client } from "../agent-api/client.ts";
import { UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** `retrying` renews nothing: the TTL says when a delay is too long, and another mirror may be renewing it. */
type State = "passing" | "critical" | "retrying";

/** Tells the state of a running mirror to its log, and to the service of `--service`. */
export class MirrorService {
  readonly #name: string | undefined;
  /** Whether the service has yet to be registered. Undefined: its name has not been checked. */
  #wasMissing: boolean | undefined;
  #said = "";

  constructor(name: string | undefined) {
    this.#name = name;
  }

  /** To be called before each pass. @throws UsageError if the name is an application's; CommandFailed */
  async check(client: Client): Promise<void> {
    if (this.#name === undefined || this.#wasMissing !== undefined) return;
    const reply = await client.request("GET", `/services/${encodeURIComponent(this.#name)}`);
    if (reply.status === 400) throw new UsageError(failure(reply).message);
    if (reply.status >= 300 && reply.status !== 404) throw failure(reply);
    if (reply.status !== 404 && jsonOf(reply).instances.some(({ port, ttl }) => port !== 0 || ttl === null))
      throw new UsageError(
        printable(`--service needs a name of its own: ${this.#name} has instances with a port or without a TTL`),
      );
    this.#wasMissing = reply.status === 404;
  }

  async tell(client: Client, state: State, output: string): Promise<void> {
    if (output !== this.#said) (state === "passing" ? say.info : say.warn)(output);
    this.#said = output;
    // A mirror that fails from its start must be seen too.
    const isDue = state === "retrying" ? this.#wasMissing === true : this.#wasMissing !== undefined;
    if (this.#name === undefined || !isDue) return;
    await this.#update(client, this.#name, { status: state === "passing" ? state : "critical", output }).catch(
      (cause: unknown) => say.warn(`Cannot update the service: ${messageOf(cause)}`),
    );
  }

  async #update(client: Client, name: string, result: object, id = name): Promise<void> {
    const path = `/health/check/${encodeURIComponent(id === name ? `service:${name}` : `service:${name}:${id}`)}`;
    const reply = await client.request("PUT", path, result);
    // That instance is the one of a mirror at another client agent.
    if (reply.status === 409 && id !== hostname()) return this.#update(client, name, result, hostname());
    if (reply.status === 404) {
      await client.change("PUT", "/register", { name, id, port: 0, ttl: "1m", deregister_after: "0s" });
      await client.json("PUT", path, result);
    } else if (reply.status >= 300) throw failure(reply);
    this.#wasMissing = false;
  }
}
