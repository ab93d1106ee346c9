import { workerUrl } from "../../base/index.ts";
import { Thread } from "../../thread/index.ts";
import { abortable } from "./chunks.ts";
import type * as steps from "./directory-files.ts";

export type Steps = typeof steps;

export interface StepRequest {
  readonly step: keyof Steps;
  readonly parameters: readonly unknown[];
}

export type StepReply =
  | { readonly value: unknown }
  | { readonly error: { readonly code: string; readonly message: string } };

/**
 * Runs the steps of a directory store in a Worker, which starts with the first. The asynchronous functions of `fs`
 * would block the pool that the whole process shares when a mount hangs.
 */
export class DirectoryThread {
  #thread: Thread<StepRequest, StepReply> | undefined;
  #running: Promise<unknown> | undefined;

  /** One step at a time, so that none is queued behind one that hangs. The signal ends the wait, not the step. */
  async run<Step extends keyof Steps>(
    step: Step,
    parameters: Parameters<Steps[Step]>,
    signal: AbortSignal,
  ): Promise<ReturnType<Steps[Step]>> {
    while (this.#running !== undefined) await abortable(this.#running, signal);
    // The deadline of a step keeps the process alive, so the Worker need not.
    if (this.#thread === undefined || this.#thread.hasEnded)
      this.#thread = new Thread<StepRequest, StepReply>(
        workerUrl("backup/store/directory.worker", import.meta.url),
        "the store",
      ).unref();
    const running = this.#thread.call({ step, parameters }).finally(() => (this.#running = undefined));
    this.#running = running;
    const outcome = await abortable(running, signal);
    const reply = outcome.ok ? outcome.value : { error: { code: "", message: outcome.error } };
    if ("error" in reply) throw Object.assign(new Error(reply.error.message), { code: reply.error.code });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the Worker returns what the step does
    return reply.value as ReturnType<Steps[Step]>;
  }

  end(): void {
    this.#thread?.end("The thread of the store ended");
  }
}
