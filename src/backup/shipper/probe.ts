import { repeat } from "../../base/index.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { probeStore } from "../store/probe-store.ts";
import { Task, type TaskOptions } from "./task.ts";

const POLL_MS = 1000;

/**
 * Tries the store at once, and again until it works, or the signal aborts. Followers do so too, as any of them may
 * have to upload.
 */
export function probeUntilUsable(store: ObjectStore, options: TaskOptions): void {
  const { clock, problems, events, signal } = options;
  const task = new Task("probe", options);
  const attempt = async (): Promise<void> => {
    let cannotDelete: string | undefined;
    await task.run(async () => {
      const { error, deleteError } = await probeStore(store, signal);
      if (error !== undefined) throw error;
      cannotDelete = deleteError?.message;
    });
    if (task.isFailing) return;
    stop();
    // It is not repeated, as each attempt would leave an object behind.
    if (cannotDelete === undefined || signal.aborted) return;
    problems.set("probe", `${cannotDelete}. Backups work, but never expire: allow deletes, then reload this server`);
    events.onError("probe");
  };
  const stop = repeat(clock, POLL_MS, () => (task.isReady ? attempt() : undefined));
  signal.addEventListener("abort", stop);
  void attempt();
}
