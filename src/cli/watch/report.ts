// `konsul watch --report-as`: a loop beside the watch that shows its health as this host's instance of a service.
// The loop only looks at the watch, so a request that fails or hangs holds up no file and no command.
// An instance that gets no report expires. A start alone never renews it, so a watch that keeps exiting expires too.
import { hostname } from "node:os";
import { messageOf, printable, WATCH_REPORT_TAG } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { Denied, UsageError } from "../errors.ts";
import { OwnInstance, type Report } from "../own-instance.ts";
import { WaitLog } from "../terminal/wait-log.ts";
import type { SourceCache } from "./source-cache.ts";

const POLL_MS = 1000;
/** How often an unchanged status is sent. A critical one does not expire, but an agent may lose the instance. */
const REPEAT_MS = { passing: 10_000, critical: 30_000 } as const;

export interface Health {
  /** Where the watch first fails, with a fixed cause. An error's text or a command's output could quote a value. */
  readonly failure: string | undefined;
  /** Whether a command has yet to end for the first time. Until then, the status from before a restart stays. */
  readonly isStarting: boolean;
}

/** The cause for which a command counts as failed, if it does. `code` is that of its last run. */
export function commandFailure(isHung: boolean, code = 0): string | undefined {
  if (isHung) return "the command hangs";
  return code === 0 ? undefined : `the command exited with ${code}`;
}

/** Reports forever. Until the first report has succeeded, a denial or an application's name ends the watch. */
export async function keepReported(
  client: Client,
  name: string,
  known: SourceCache,
  look: () => Health,
): Promise<void> {
  const host = hostname();
  const options = { flag: "--report-as", name, tags: [WATCH_REPORT_TAG], registersAtStart: true };
  const instance = new OwnInstance(client, { ...options, ids: [host] });
  const log = new WaitLog();
  let status: string | undefined;
  let sentOutput: string | undefined;
  let repeatAt = 0;
  const send = async (report: Report): Promise<void> => {
    const isSame = report.output === sentOutput;
    if (isSame && performance.now() < repeatAt) return;
    // After a request with an unknown outcome, the next look sends the status again.
    repeatAt = 0;
    await (isSame && report.status === "passing" ? instance.renew() : instance.report(report));
    ({ status, output: sentOutput } = report);
    repeatAt = performance.now() + REPEAT_MS[report.status];
  };
  for (let failingLooks = 0; ; await Bun.sleep(POLL_MS)) {
    try {
      status ??= await statusAtStart(instance, host);
      const { failure, isStarting } = look();
      failingLooks = failure === undefined ? 0 : failingLooks + 1;
      // A failure counts at the second look, as a template may fail for a moment on data that is half updated.
      if (failingLooks > 1) await send({ status: "critical", output: printable(`${host}: ${failure}`) });
      const mayPass = failingLooks === 0 && known.isCurrent && (!isStarting || status === "passing");
      if (mayPass) await send({ status: "passing", output: "" });
      log.reset();
    } catch (cause) {
      const message = `Cannot report as ${name}: ${messageOf(cause)}`;
      if (cause instanceof UsageError) return known.end(cause);
      if (cause instanceof Denied && sentOutput === undefined) return known.end(new Denied(message));
      log.add(`${message}. Retrying`);
    }
  }
}

/** A missing instance is registered at once, so that it expires if the watch never gets its data. */
async function statusAtStart(instance: OwnInstance, host: string): Promise<string> {
  // If another service of the same client agent has this ID, the catalog lists the instance as `ID@SERVICE`.
  const own = (await instance.readAll()).find(({ id }) => id.split("@")[0] === host);
  if (own === undefined) await instance.register();
  return own?.checks[0]?.status ?? "passing";
}
