import { hostname } from "node:os";
import { messageOf } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { OwnInstance } from "../own-instance.ts";
import { say } from "../terminal/messages.ts";
import { WaitLog } from "../terminal/wait-log.ts";

/** `retrying` renews nothing: the TTL says when a delay is too long, and another mirror may be renewing it. */
type State = "passing" | "critical" | "retrying";

/** Tells the state of a running mirror to its log, and to the service of `--service`. */
export class MirrorService {
  readonly #name: string | undefined;
  /** Undefined until its name has been checked. */
  #instance: OwnInstance | undefined;
  readonly #failures = new WaitLog();
  /** Whether the service has yet to be registered. */
  #isMissing = false;
  #said = "";

  constructor(name: string | undefined) {
    this.#name = name;
  }

  /** To be called before each pass. @throws UsageError if the name is an application's; CommandFailed */
  async check(client: Client): Promise<void> {
    const name = this.#name;
    if (name === undefined || this.#instance !== undefined) return;
    const instance = new OwnInstance(client, { flag: "--service", name, ids: [name, hostname()], tags: [] });
    this.#isMissing = (await instance.readAll()).length === 0;
    this.#instance = instance;
  }

  async tell(state: State, output: string): Promise<void> {
    if (output !== this.#said) (state === "passing" ? say.info : say.warn)(output);
    this.#said = output;
    // A mirror that fails from its start must be seen too.
    if (this.#instance === undefined || (state === "retrying" && !this.#isMissing)) return;
    try {
      await this.#instance.report({ status: state === "passing" ? state : "critical", output });
      this.#isMissing = false;
      this.#failures.reset();
    } catch (cause) {
      this.#failures.add(`Cannot update the service: ${messageOf(cause)}`);
    }
  }
}
