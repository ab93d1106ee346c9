// The token of a command, under the names `konsul` and `consul`. It is kept until an agent rejects it as invalid, even if
// its file changes: a token that still works must not give way to one that is half-written. After a rejection the file is
// read again, and the request is repeated if there is a successor. Otherwise the rejection is the request's result.
import { sleep, type Credentials } from "../../client/index.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** How long a file may be missing or half-written before a rejection stands. */
const REWRITE_MS = 10_000;
const POLL_MS = 100;

export interface TokenOrigin {
  /** Completes "Using the new token in". */
  readonly name: string;
  /** @throws CommandFailed */
  readonly read: () => string;
  /** Is called when a rejected token has no successor. */
  readonly onEnded?: () => void;
}

export class RenewedToken implements Credentials {
  /** A part of a token looks like a token, so one request may meet several. */
  readonly replacementsMax = Infinity;
  /** For a command that outlasts a denial: a better token in the file is then its only remedy. */
  isReplacedWhenDenied = false;
  readonly #origin: TokenOrigin;
  #current: string;
  #changeCount = 0;
  #changedAt = -Infinity;
  #isRejected = false;
  #unreadableSince: number | undefined;

  /** @throws CommandFailed */
  constructor(origin: TokenOrigin) {
    this.#origin = origin;
    this.#current = origin.read();
  }

  /** A token from a flag or a variable, which cannot change. */
  static fixed(secret: string): RenewedToken {
    return new RenewedToken({ name: "", read: () => secret });
  }

  get current(): string {
    return this.#current;
  }

  get changeCount(): number {
    return this.#changeCount;
  }

  onUnknown(secret: string | undefined): void {
    if (secret === this.#current) this.#isRejected = true;
  }

  onDenied(secret: string | undefined): void {
    if (!this.isReplacedWhenDenied || secret !== this.#current) return;
    const found = this.#reread();
    if (found !== undefined && found !== secret) this.#replace(found, "lacks a permission");
  }

  /** After a rejection, it waits while the file may be in the middle of a rewrite. @throws the reason of the signal */
  async secret(signal?: AbortSignal): Promise<string> {
    while (this.#isRejected && !this.#settle()) {
      await sleep(POLL_MS, signal);
      signal?.throwIfAborted();
    }
    return this.#current;
  }

  /** Takes the successor of a rejected token, or accepts that there is none. False: it is too early to tell. */
  #settle(): boolean {
    const found = this.#reread();
    if (found !== undefined && found !== this.#current) this.#replace(found, "is not valid");
    else if (performance.now() - (this.#unreadableSince ?? this.#changedAt) < REWRITE_MS) return false;
    else this.#origin.onEnded?.();
    this.#isRejected = false;
    return true;
  }

  #replace(successor: string, why: string): void {
    this.#current = successor;
    this.#changeCount += 1;
    this.#changedAt = performance.now();
    this.#isRejected = false;
    say.info(`Using the new token in ${this.#origin.name}, as the previous one ${why}`);
  }

  /** Returns the token in the file, or undefined if the file cannot be used. */
  #reread(): string | undefined {
    try {
      const found = this.#origin.read();
      this.#unreadableSince = undefined;
      return found;
    } catch (cause) {
      if (!(cause instanceof CommandFailed)) throw cause;
      if (this.#unreadableSince === undefined) say.warn(`Cannot replace the rejected token. ${cause.message}`);
      this.#unreadableSince ??= performance.now();
      return undefined;
    }
  }
}
