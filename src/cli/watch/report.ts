// `konsul watch --report-as`: a loop beside the watch that shows its health as this host's instance of a service.
// The loop only looks at the watch, so a request that fails or hangs holds up no file and no command.
// An instance that gets no report expires. A start alone never renews it, so a watch that keeps exiting expires too.
import { hostname } from "node:os";
import { messageOf, printable } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { CommandFailed, Denied, UsageError } from "../errors.ts";
import { OwnInstance, type Report } from "../own-instance.ts";
import { WaitLog } from "../terminal/wait-log.ts";
import type { SourceCache } from "./source-cache.ts";

const POLL_MS = 1000;
/** How often an unchanged status is sent. A critical one does not expire, but an agent may lose the instance. */
const REPEAT_MS = { passing: 10_000, critical: 30_000 } as const;
const FAILURES_SHOWN = 3;

export interface Health {
  /** Where the watch fails, with a fixed cause. An error's text or a command's output could quote a value. */
  readonly failures: readonly string[];
  /** Whether a command has yet to end for the first time. Until then, the status from before a restart stays. */
  readonly isStarting: boolean;
}

/** The cause for which a command counts as failed, if it does. `code` is that of its last run. */
export function commandFailures(isHung: boolean, code: number | undefined): readonly string[] {
  if (isHung) return ["the command hangs"];
  return code === undefined || code === 0 ? [] : [`the command exited with ${code}`];
}

/** Starts the reports, if they are wanted. */
export type StartReports = (known: SourceCache, health: () => Health) => void;

/** Reports forever. Until the first report has succeeded, a denial or an application's name ends the watch. */
export async function keepReported(
  client: Client,
  name: string,
  known: SourceCache,
  health: () => Health,
): Promise<void> {
  const reporter = new Reporter(client, name);
  const log = new WaitLog();
  for (; ; await Bun.sleep(POLL_MS)) {
    try {
      await reporter.update(health(), known.isCurrent);
      log.reset();
    } catch (cause) {
      if (!(cause instanceof CommandFailed || cause instanceof UsageError)) throw cause;
      const message = `Cannot report as ${name}: ${messageOf(cause)}`;
      if (!reporter.hasReported && cause instanceof UsageError) return known.end(cause);
      if (!reporter.hasReported && cause instanceof Denied) return known.end(new Denied(message));
      log.add(`${message}. Retrying`);
    }
  }
}

class Reporter {
  readonly #host = hostname();
  readonly #instance: OwnInstance;
  /** Whether the instance's own check passed at the start. Undefined: it has not been read yet. */
  #wasPassing: boolean | undefined;
  #sent: Report | undefined;
  #repeatAt = 0;
  #hadFailures = false;

  constructor(client: Client, name: string) {
    const options = { flag: "--report-as", name, tags: ["konsul-watch"], registersAtStart: true };
    this.#instance = new OwnInstance(client, { ...options, ids: [this.#host] });
  }

  get hasReported(): boolean {
    return this.#sent !== undefined;
  }

  async update({ failures, isStarting }: Health, isCurrent: boolean): Promise<void> {
    if (this.#wasPassing === undefined) return this.#start();
    // A failure counts at the second look, as a template may fail for a moment on data that is half updated.
    const isConfirmed = this.#hadFailures;
    this.#hadFailures = failures.length > 0;
    const output = printable(`${this.#host}: ${failures.slice(0, FAILURES_SHOWN).join("; ")}`);
    if (failures.length > 0 && isConfirmed) await this.#send({ status: "critical", output });
    const mayPass = !isStarting || (this.#sent === undefined ? this.#wasPassing : this.#sent.status === "passing");
    if (failures.length === 0 && isCurrent && mayPass) await this.#send({ status: "passing", output: "" });
  }

  /** A missing instance is registered at once, so that it expires if the watch never gets its data. */
  async #start(): Promise<void> {
    // If another service of the same client agent has this ID, the catalog lists the instance as `ID@SERVICE`.
    const own = (await this.#instance.readAll()).find(({ id }) => id.split("@")[0] === this.#host);
    if (own === undefined) await this.#instance.register();
    this.#wasPassing = own === undefined || own.checks[0]?.status === "passing";
  }

  async #send(report: Report): Promise<void> {
    const at = performance.now();
    const isSame = this.#sent?.output === report.output;
    if (isSame && at < this.#repeatAt) return;
    // After a request with an unknown outcome, the next look sends the status again.
    this.#repeatAt = 0;
    if (isSame && report.status === "passing") await this.#instance.renew();
    else await this.#instance.report(report);
    this.#sent = report;
    this.#repeatAt = at + REPEAT_MS[report.status];
  }
}
