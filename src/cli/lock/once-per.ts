import { LAST_RUN_FLAGS, messageOf, urlKey, utf8 } from "../../base/index.ts";
import type { KonsulError } from "../../client/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { lockWaitLog } from "./retry.ts";

/** Cron can be late, and a daily job must not skip a day because it now starts a minute early. */
const SLACK = 0.1;
/** A run further in the future than this was recorded with a wrong clock. */
const AHEAD_MS_MAX = 5 * 60_000;

/**
 * The time to record for a job that arrived, waited for the lock, and begins `now`. It stands for the latest period that
 * has begun meanwhile, so all present waiters skip the job, and the next period is due as if nobody had waited.
 */
export function periodStart(periodMs: number, arrival: Date, now: Date): Date {
  const periods = Math.floor((now.getTime() - arrival.getTime()) / periodMs + SLACK);
  return new Date(Math.min(now.getTime(), arrival.getTime() + periods * periodMs));
}

/**
 * When a job last succeeded, in a key beside its lock. Only the lock's holder writes it. It uses the servers'
 * time, so that one machine's wrong clock cannot stop the job everywhere. Its flags mark the key as a record, which
 * bulk changes spare. Releases before 2.3.0 write no mark.
 */
export class LastRun {
  readonly #client: Client;
  readonly #lock: string;
  readonly #path: string;

  constructor(client: Client, lock: string) {
    this.#client = client;
    this.#lock = lock;
    this.#path = `/kv?key=${encodeURIComponent(urlKey(`${lock}/last-run`))}`;
  }

  /** The time of the servers. @throws CommandFailed */
  async now(): Promise<Date> {
    const response = await this.#client.request("GET", "/health/live");
    const { time } = toRecord(response.bytes);
    const ms = Date.parse(String(time));
    return new Date(Number.isNaN(ms) ? Date.now() : ms);
  }

  /**
   * When the job last began, if that is less than a period before this one's arrival. The wait for the lock does not
   * count, or a long job would seem due again at its end. It marks a record that covers the period. @throws CommandFailed
   */
  async covering(periodMs: number, arrival: Date, now: Date): Promise<string | undefined> {
    const response = await this.#client.request("GET", `${this.#path}&consistent=true`);
    if (response.status === 404) return undefined;
    if (response.status >= 300) throw failure(response);
    const record = toRecord(response.bytes);
    const began = String(record["value"]);
    const beganMs = Date.parse(began);
    if (beganMs <= now.getTime() + AHEAD_MS_MAX) {
      if (arrival.getTime() - beganMs >= periodMs * (1 - SLACK)) return undefined;
      if (String(record["flags"]) !== LAST_RUN_FLAGS) await this.#mark(began, Number(record["modify_index"]));
      return began;
    }
    const why = Number.isNaN(beganMs) ? "which is not a time" : "which is in the future: a clock was wrong";
    say.warn(`The key ${this.#lock}/last-run says ${began}, ${why}. The job runs`);
    return undefined;
  }

  /** A failure only warns, as the job is skipped either way. A record that has changed since `index` stays. */
  async #mark(began: string, index: number): Promise<void> {
    const path = `${this.#path}&flags=${LAST_RUN_FLAGS}&cas=${index}`;
    await this.#client.transport.json({ method: "PUT", path, body: utf8(began) }).catch((cause: unknown) => {
      say.warn(`Cannot mark ${this.#lock}/last-run, so a prune or a mirror may treat it as data: ${messageOf(cause)}`);
    });
  }

  /** Retries while the session lasts, as the next holder would repeat an unrecorded job. @throws CommandFailed */
  async store(began: Date, sessionLost: Promise<unknown>): Promise<void> {
    const lost = new AbortController();
    void sessionLost.then(() => lost.abort(new Error("the lock was lost meanwhile")));
    const body = utf8(began.toISOString());
    const path = `${this.#path}&flags=${LAST_RUN_FLAGS}`;
    const onFailure = lockWaitLog();
    let count = 0;
    const shouldRetry = (error: KonsulError): boolean => {
      count += 1;
      onFailure(error, count);
      return true;
    };
    const request = { method: "PUT", path, body, retry: "always", timeoutMs: Infinity, shouldRetry } as const;
    await this.#client.transport.json({ ...request, signal: lost.signal }).catch((cause: unknown) => {
      throw new CommandFailed(
        `The job succeeded, but was not recorded in ${this.#lock}/last-run, so it may run again: ${messageOf(cause)}`,
      );
    });
  }
}
