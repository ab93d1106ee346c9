import { say } from "../terminal/messages.ts";

/**
 * Each source learns of a change on its own. So a template may fail only because it has followed outdated data, such as
 * a list with a datacenter that was just unlinked. A failure counts once it has lasted this long.
 */
const LAG_MS = 1500;
const REMINDER_MS = 10 * 60_000;

/** Follows the failures of one file's template, and logs those that last. Times are those of `performance.now`. */
export class FileFailure {
  /** When the template must be evaluated again, even without a change. */
  dueAt = Infinity;
  readonly #output: string;
  /** The last message in the log. Undefined: the file has been rendered since. */
  #logged: string | undefined;
  #isPending = false;

  constructor(output: string) {
    this.#output = output;
  }

  /** The template has failed. @throws the error if it `isFatal` and has lasted */
  fail(error: Error, isFatal: boolean, now: number): void {
    const isNew = this.dueAt === Infinity || error.message !== this.#logged;
    if (isNew && !this.#isPending) {
      this.#isPending = true;
      this.dueAt = now + LAG_MS;
    }
    if (now < this.dueAt) return;
    if (isFatal) throw error;
    say.warn(`${this.#output} stays as it is: ${error.message}`);
    this.#logged = error.message;
    this.#isPending = false;
    this.dueAt = now + REMINDER_MS;
  }

  /** The template has not failed. Unless it `isRendered`, it waits for data. */
  pass(isRendered: boolean): void {
    this.#isPending = false;
    this.dueAt = Infinity;
    if (!isRendered || this.#logged === undefined) return;
    say.info(`${this.#output} is up to date again`);
    this.#logged = undefined;
  }
}
