import { hostname } from "node:os";
import { messageOf } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { OwnInstance, type Report } from "../own-instance.ts";
import { say } from "../terminal/messages.ts";
import { WaitLog } from "../terminal/wait-log.ts";

/** Tells the state of a running mirror to its log, and to the service of `--service`. */
export class MirrorService {
  readonly #name: string | undefined;
  /** Undefined until its name has been checked. */
  #instance: OwnInstance | undefined;
  readonly #failures = new WaitLog();
  readonly #retries = new WaitLog((line) => this.#say(line, say.warn));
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

  /** A pass has ended. */
  async tell(status: Report["status"], output: string): Promise<void> {
    this.#retries.reset();
    this.#say(output, status === "passing" ? say.info : say.warn);
    await this.#report({ status, output });
  }

  /** A pass has failed. That renews nothing: the TTL says when a delay is too long, and another mirror may be renewing it. */
  async retry(cause: string): Promise<void> {
    // A mirror that fails from its start must be seen at once, in its log and as a service.
    this.logRetry(cause, this.#said === "");
    if (this.#isMissing) await this.#report({ status: "critical", output: `Retrying: ${cause}` });
  }

  logRetry(cause: string, isLasting = false): void {
    this.#retries.add(`Retrying: ${cause}`, { isLasting });
  }

  #say(line: string, write: (line: string) => void): void {
    if (line !== this.#said) write(line);
    this.#said = line;
  }

  async #report(report: Report): Promise<void> {
    if (this.#instance === undefined) return;
    try {
      await this.#instance.report(report);
      this.#isMissing = false;
      this.#failures.reset();
    } catch (cause) {
      this.#failures.add(`Cannot update the service: ${messageOf(cause)}`);
    }
  }
}
