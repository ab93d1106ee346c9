import { backoffMs, err, inTime, messageOf, type Clock, type Result, type Timer } from "../base/index.ts";
import { parseJoinSource, withoutArguments, type Config, type JoinSource } from "../config/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { Lookup } from "./join-lookup.ts";

const LOOKUP_MS_MAX = 30_000;
/** Between two lookups of a source. It doubles until the result changes, since cloud APIs have rate limits. */
const BACKOFF_MS = { min: 1_000, max: 30_000 };
/** A slow source must not hold up the attempts at other addresses. */
const ROUND_WAIT_MS = 1_000;
const REPEAT_LOG_MS = 60_000;

type Found = Result<readonly string[], string>;

export interface JoinAddressesOptions {
  readonly config: { readonly raft: Pick<Config["raft"], "joinAddresses" | "joinExecPort"> };
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly lookUp?: (source: JoinSource, lookup: Lookup) => Promise<Found>;
}

/**
 * The only reader of `raft.join_addresses`: its fixed addresses, and the last good result of each SRV name and command.
 * Those are looked up until they have a result, and later only when somebody is looking for servers.
 */
export class JoinAddresses {
  readonly #options: JoinAddressesOptions;
  /** The setting as of the last `refresh`. A reload replaces the array. */
  #entries: readonly string[] = [];
  #sourcesByEntry = new Map<string, ResolvedSource>();
  readonly #listeners = new Set<() => void>();

  constructor(options: JoinAddressesOptions) {
    this.#options = options;
    void this.refresh();
  }

  /** The entries that are addresses. */
  get fixed(): readonly string[] {
    return this.#options.config.raft.joinAddresses.filter((entry) => parseJoinSource(entry) === undefined);
  }

  /** HOST:PORT each. */
  get current(): readonly string[] {
    return [...new Set([...this.fixed, ...this.#sources.flatMap(({ addresses }) => addresses)])];
  }

  get isConfigured(): boolean {
    return this.fixed.length > 0 || this.isChanging;
  }

  get isChanging(): boolean {
    return this.#sources.length > 0;
  }

  /** Every source has had a result. */
  get isComplete(): boolean {
    return this.#sources.every(({ addresses }) => addresses.length > 0);
  }

  /**
   * Call this before each round of attempts, and after a reload. Looks up the sources that are due, and waits a moment
   * for them.
   */
  async refresh(): Promise<void> {
    this.#followSetting();
    const running = this.#sources.flatMap((source) => source.refresh() ?? []);
    const { clock } = this.#options;
    if (running.length > 0) await inTime(clock, clock.now() + ROUND_WAIT_MS, Promise.all(running), undefined);
  }

  /** Waits until `isComplete`, but no longer than this. */
  async untilComplete(waitMs: number): Promise<void> {
    if (this.isComplete) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const forget = this.onChange(() => (this.isComplete ? resolve() : undefined));
    const { clock } = this.#options;
    await inTime(clock, clock.now() + waitMs, promise, undefined);
    forget();
  }

  /** Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  stop(): void {
    for (const source of this.#sources) source.stop();
  }

  get #sources(): readonly ResolvedSource[] {
    return [...this.#sourcesByEntry.values()];
  }

  #followSetting(): void {
    const entries = this.#options.config.raft.joinAddresses;
    if (entries === this.#entries) return;
    const onChange = (): void => {
      for (const listener of this.#listeners) listener();
    };
    const before = this.#sourcesByEntry;
    for (const [entry, source] of before) if (!entries.includes(entry)) source.stop();
    [this.#entries, this.#sourcesByEntry] = [entries, new Map<string, ResolvedSource>()];
    for (const entry of entries) {
      const source = parseJoinSource(entry);
      if (source === undefined) continue;
      const own = { source, name: withoutArguments(entry), onChange };
      this.#sourcesByEntry.set(entry, before.get(entry) ?? new ResolvedSource(this.#options, own));
    }
    onChange();
  }
}

interface SourceOptions {
  readonly source: JoinSource;
  /** For the log. */
  readonly name: string;
  readonly onChange: () => void;
}

class ResolvedSource {
  /** The last good result; empty: there was none. */
  addresses: readonly string[] = [];
  readonly #options: JoinAddressesOptions & SourceOptions;
  #running: Promise<void> | undefined;
  #abort: AbortController | undefined;
  #retry: Timer | undefined;
  #doublings = 0;
  #dueAt = -Infinity;
  #warnedAt = -Infinity;
  /** A failure was logged, and no success since. */
  #isReported = false;
  #isStopped = false;

  constructor(shared: JoinAddressesOptions, own: SourceOptions) {
    this.#options = { ...shared, ...own };
  }

  /** Returns the lookup that is running, if any. */
  refresh(): Promise<void> | undefined {
    if (this.#options.clock.now() >= this.#dueAt) this.#start();
    return this.#running;
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    this.#abort?.abort();
  }

  #start(): void {
    if (this.#isStopped) return;
    this.#retry?.cancel();
    this.#running ??= this.#lookUp().then((found) => this.#take(found));
  }

  async #lookUp(): Promise<Found> {
    const { clock, config, source, lookUp = loadAndLookUp } = this.#options;
    const abort = new AbortController();
    this.#abort = abort;
    const lookup = lookUp(source, { port: config.raft.joinExecPort, signal: abort.signal });
    const found = await inTime(clock, clock.now() + LOOKUP_MS_MAX, lookup, undefined).catch((cause: unknown) =>
      err(messageOf(cause)),
    );
    abort.abort();
    return found ?? err(`it has not finished within ${LOOKUP_MS_MAX / 1000} s`);
  }

  #take(found: Found): void {
    const { clock, logger, name, onChange } = this.#options;
    this.#running = undefined;
    if (this.#isStopped) return;
    const isChanged = found.ok && found.value.join() !== this.addresses.join();
    if (isChanged) this.#doublings = 0;
    // With jitter, as all agents lose their servers at the same moment.
    this.#dueAt = clock.now() + backoffMs(BACKOFF_MS, this.#doublings) * (0.5 + Math.random() / 2);
    this.#doublings += 1;
    if (!found.ok) return this.#onFailure(found.error);
    if (isChanged || this.#isReported)
      logger.info("Resolved the join addresses", { source: name, addresses: found.value.join(", ") });
    [this.addresses, this.#isReported] = [found.value, false];
    if (isChanged) onChange();
  }

  #onFailure(why: string): void {
    const { clock, logger, name } = this.#options;
    if (this.addresses.length === 0) this.#retry = clock.at(this.#dueAt, () => this.#start());
    if (clock.now() - this.#warnedAt < REPEAT_LOG_MS) return;
    [this.#warnedAt, this.#isReported] = [clock.now(), true];
    const kept = this.addresses.length === 0 ? undefined : this.addresses.join(", ");
    logger.warn("Cannot resolve the join addresses", { source: name, why, still_using: kept });
  }
}

/** Most agents have only fixed addresses, and never load this code. */
async function loadAndLookUp(source: JoinSource, lookup: Lookup): Promise<Found> {
  const { lookUp } = await import("./join-lookup.ts");
  lookup.signal.throwIfAborted();
  return lookUp(source, lookup);
}
