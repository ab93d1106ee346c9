import { urlKey } from "../../base/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import { say } from "../terminal/messages.ts";

/** Cron can be late, and a daily job must not skip a day because it now starts a minute early. */
const SLACK = 0.1;
/** A run further in the future than this was recorded with a wrong clock. */
const AHEAD_MS_MAX = 5 * 60_000;

/** Whether a key and its value look like those that `LastRun` stores. */
export function isLastRun(key: string, value: string): boolean {
  return key.endsWith("/last-run") && new Date(value).toJSON() === value;
}

/**
 * When a job last succeeded, in a key beside its lock. Only the lock's holder reads and writes it. It uses the servers'
 * time, so that one machine's wrong clock cannot stop the job everywhere.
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
    // Agents before 0.3.0 report it only in the Date header.
    const ms = Date.parse(typeof time === "string" ? time : (response.headers.get("date") ?? ""));
    return new Date(Number.isNaN(ms) ? Date.now() : ms);
  }

  /** When the job last began, if that is less than a period ago. @throws CommandFailed */
  async within(periodMs: number, now: Date): Promise<string | undefined> {
    const response = await this.#client.request("GET", `${this.#path}&consistent=true`);
    if (response.status === 404) return undefined;
    if (response.status >= 300) throw failure(response);
    const began = String(toRecord(response.bytes)["value"]);
    const agoMs = now.getTime() - Date.parse(began);
    if (agoMs >= -AHEAD_MS_MAX) return agoMs < periodMs * (1 - SLACK) ? began : undefined;
    const why = Number.isNaN(agoMs) ? "which is not a time" : "which is in the future: a clock was wrong";
    say.warn(`The key ${this.#lock}/last-run says ${began}, ${why}. The job runs`);
    return undefined;
  }

  /** @throws CommandFailed */
  async store(began: Date): Promise<void> {
    const response = await this.#client.request("PUT", this.#path, new TextEncoder().encode(began.toISOString()));
    if (response.status >= 300) throw failure(response);
  }
}
